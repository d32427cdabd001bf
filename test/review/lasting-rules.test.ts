/** A rule holds for the next run, user, version and port, and admits no more than its item says. */
import { describe, expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { openRecording } from '../support/recorded-cases'

const usual = ['--allow', 'usual']

function openLasting(name: string, namespace: string) {
  const recording = openRecording(`lasting/${name}`, namespace)
  recording.use({ flows: ['flows.jsonl.gz'] })
  const denied = async (...words: string[]): Promise<string[]> =>
    (await recording.review(...words)).blocking.filter(({ kind }) => kind === 'denied').map(({ title }) => title)
  return {
    ...recording,
    denied,
    /** Adds the pod `next` to the objects. */
    addPod(labels: Record<string, string>): void {
      const metadata = { name: 'next', namespace, labels }
      const spec = { containers: [{ name: 'main', image: 'none' }] }
      recording.write('next.json', JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }))
      recording.use({ objects: ['cluster.yaml', 'next.json'] })
    },
    editFlows(edit: (line: string) => string | readonly string[]): void {
      recording.write('edited.jsonl', recording.read('flows.jsonl.gz').trim().split('\n').flatMap(edit).join('\n'))
      recording.use({ flows: ['edited.jsonl'] })
    },
  }
}

describe('owners that replace each other are offered as a group', () => {
  test.each([
    {
      name: 'training',
      namespace: 'ml',
      pods: 'ml/ray.io/cluster=*',
      labels: { 'app.kubernetes.io/name': 'kuberay', 'ray.io/cluster': 'train-zzzzz', 'ray.io/node-type': 'head' },
      ends: ['ml/pod/next', 'ml/deployment/objects:9000'],
    },
    {
      name: 'revisions',
      namespace: 'functions',
      pods: 'functions/serving.knative.dev/service=resize',
      labels: { 'serving.knative.dev/service': 'resize', 'serving.knative.dev/revision': 'resize-00004' },
      ends: ['knative-serving/deployment/activator', 'functions/pod/next:8012'],
    },
    {
      name: 'notebooks',
      namespace: 'lab',
      pods: 'lab/component=singleuser-server,hub.jupyter.org/username=*',
      labels: { app: 'jupyterhub', component: 'singleuser-server', 'hub.jupyter.org/username': 'new' },
      ends: ['lab/deployment/proxy', 'lab/pod/next:8888'],
    },
    {
      name: 'versions',
      namespace: 'shop',
      pods: 'shop/app=pricing',
      labels: { app: 'pricing', version: 'v43' },
      ends: ['shop/deployment/api', 'shop/pod/next:8080'],
    },
  ])('$name has one offer, whose rule admits the next member', async ({ name, namespace, pods, labels, ends }) => {
    const { denied, allowEach, addPod, evaluate } = openLasting(name, namespace)
    expect(await denied()).toEqual([`Group ${pods}`, expect.any(String)])
    expect(await allowEach()).toMatchObject({ status: 'ready', items: [] })
    addPod(labels)
    expect(await evaluate(...ends)).toBe(0)
  })

  test('rules for one version become an item once the record shows its replacement, and stay until it is decided', async () => {
    const { review, editFlows, use, policyText, allowEach } = openLasting('versions', 'shop')
    editFlows((line) => (line.includes('v41') ? [] : line))
    await allowEach()
    const written = policyText()
    expect(written).toContain('version: v42')
    use({ flows: ['flows.jsonl.gz'] })
    const { id } = (await review()).items.find(({ code }) => code === 'group-offered')
    expect(policyText()).toBe(written)
    expect((await review('--allow', id)).status).toBe('ready')
    expect(policyText()).not.toContain('version: v42')
  })

  test('a denial of one member holds once its group is offered', async () => {
    const { review, editFlows, use, denied } = openLasting('versions', 'shop')
    editFlows((line) => (line.includes('v41') ? [] : line))
    const { id } = (await review()).blocking.find(({ kind }) => kind === 'denied')
    await review('--deny', id)
    use({ flows: ['flows.jsonl.gz'] })
    expect(await denied()).toEqual([])
  })

  test('the name and the id under which 0.9.0 merged them still apply to each member', async () => {
    const id = itemId('denied', 'shop', 'shop/Deployment/api shop/Deployment/pricing 8080/TCP')
    const allowed = openLasting('versions', 'shop')
    expect((await allowed.review('--allow', id)).status).toBe('ready')
    allowed.write(
      'policies/portolan-decisions.txt',
      `deny ${id} shop/api → shop/pricing:8080\ndeny shop/api -> shop/pricing\n`,
    )
    expect((await allowed.review()).blocking.map(({ code }) => code)).toEqual(
      expect.arrayContaining(['connection-admitted', 'guarantee-violated']),
    )
  })

  test('numbered workloads with different peers stay apart', async () => {
    const { editFlows, denied } = openLasting('versions', 'shop')
    editFlows((line) => (line.includes('v41') ? line.replaceAll('8080', '9090') : line))
    expect(await denied()).toContain('shop/api → shop/pricing-v42:8080')
  })

  test('servers that each have a client of their own stay apart', async () => {
    const { editFlows, denied } = openLasting('notebooks', 'lab')
    editFlows((line) => {
      const flow = JSON.parse(line)
      if (flow.direction !== 'INGRESS' || !flow.pod.name.startsWith('jupyter-')) return line
      const name = flow.pod.name.replace('jupyter', 'client')
      const peer = { ...flow.peer, name, workload: { kind: 'Deployment', name }, labels: { [name]: 'true' } }
      return [line, JSON.stringify({ ...flow, peer })]
    })
    expect(await denied()).toContainEqual(expect.stringMatching(/^lab\/proxy → .*lab\/jupyter-west:8888$/))
  })
})

describe('a selector', () => {
  test('that also matches the next run of another workflow is not usual, and its item names the label to add', async () => {
    const { review, policyText } = openLasting('two-workflows', 'batch')
    const { blocking, titles } = await review(...usual)
    expect(titles).toEqual([
      'denied batch/invoices → batch/warehouse:5432',
      'denied batch/thumbnails → batch/objects:9000',
    ])
    expect(JSON.stringify(blocking[0])).toMatch(/app\.kubernetes\.io\/name=invoices/)
    expect((await review('--allow', blocking[0].id)).titles).toEqual(titles.slice(1))
    expect(policyText()).not.toContain('NotIn')
  })

  test('with a lasting label of each workflow is usual', async () => {
    const { review, editFlows } = openLasting('two-workflows', 'batch')
    editFlows((line) => line.replaceAll(/"workflows\.argoproj\.io\/workflow":"(\w+)-/g, '"pipeline":"$1",$&'))
    expect((await review(...usual)).status).toBe('ready')
  })

  test('leaves out a version that the other labels make unnecessary', async () => {
    const { allowEach, policyText } = openLasting('executors', 'data')
    expect(await allowEach()).toMatchObject({ status: 'ready', items: [] })
    expect(policyText()).not.toContain('spark-version')
  })
})

describe('a range of ports', () => {
  const scheduler = 'analytics/deployment/dask-scheduler'
  const workerRange = 'analytics/dask-scheduler → analytics/dask-worker:32768-60999'

  test.each([
    ['restart-ports', 'ml', 'ml/workers → ml/workers:32768-60999'],
    ['executors', 'data', 'data/etl → data/etl-exec:32768-60999'],
    ['changing-ports', 'analytics', workerRange],
    ['changing-ports', 'analytics', 'analytics/rates-import → storage/vsftpd:21100-21110'],
  ])('in %s is one item that only its id allows: %s %s', async (name, namespace, title) => {
    const [ends] = title.split(':')
    const titles = await openLasting(name, namespace).denied('--allow', 'all')
    expect(titles.filter((one) => one.startsWith(`${ends}:`))).toEqual([title])
  })

  test('admits each port of its source, and no other', async () => {
    const { allowEach, evaluate } = openLasting('changing-ports', 'analytics')
    expect((await allowEach()).status).toBe('ready')
    const ofWorker = [32_767, 32_768, 60_999, 61_000].map((port) => [
      scheduler,
      `analytics/deployment/dask-worker:${port}`,
    ])
    const ofPool = [21_099, 21_100, 21_110, 21_111].map((port) => [
      'analytics/cronjob/rates-import',
      `storage/deployment/vsftpd:${port}`,
    ])
    const codes = []
    for (const ends of [...ofWorker, ...ofPool]) codes.push(await evaluate(...ends))
    expect(codes).toEqual([1, 0, 0, 1, 1, 0, 0, 1])
  })

  test('replaces a narrower range, together with the port that it blocks', async () => {
    const { allowEach, read, write, use, denied, evaluate } = openLasting('changing-ports', 'analytics')
    await allowEach()
    for (const name of ['scheduler', 'worker']) {
      const file = `policies/analytics.dask-${name}-deployment.networkpolicy.yaml`
      write(file, read(file).replaceAll('port: 32768, endPort: 60999', 'port: 33000, endPort: 44999'))
    }
    use({ flows: ['flows.jsonl.gz', 'restarts.jsonl.gz', 'worker-blocked.jsonl'] })
    expect(await denied()).toEqual([workerRange, 'analytics/dask-worker → analytics/dask-worker:32768-60999'])
    expect((await allowEach()).status).toBe('ready')
    expect(await evaluate(scheduler, 'analytics/deployment/dask-worker:45197')).toBe(0)
  })

  test('can be declined for a port that the user knows to be fixed', async () => {
    const { review, policyText } = openLasting('restart-ports', 'ml')
    const [range] = (await review()).blocking
    const recorded = range.connections.filter(({ port }) => port !== 32_768 && port !== 60_999)
    await review(...recorded.flatMap(({ id }) => ['--allow', id]))
    expect((await review('--deny', range.id)).status).toBe('ready')
    expect(policyText()).toContain('port: 45945')
    expect(policyText()).not.toContain('endPort')
  })

  test('is offered for a pool of a Service in a record of a few minutes', async () => {
    const { denied } = openLasting('passive-ftp', 'analytics')
    expect((await denied()).filter((title) => title.includes('vsftpd:211'))).toEqual([
      'analytics/import → storage/vsftpd:21100-21110',
    ])
  })

  test('is not offered for a port that several pods serve', async () => {
    const { editFlows, denied } = openLasting('restart-ports', 'ml')
    editFlows((line) => line.replaceAll(/"port":\d{5}/g, '"port":50051'))
    expect(await denied()).toEqual(['ml/workers → ml/workers:50051'])
  })

  test('is every unprivileged port if changing ports have no known source', async () => {
    const { editFlows, denied } = openLasting('executors', 'data')
    editFlows((line) => line.replaceAll(/"port":\d(\d{4})/g, '"port":1$1'))
    expect(await denied()).toContain('data/etl → data/etl-exec:1024-65535')
  })
})
