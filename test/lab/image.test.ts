import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { mustRun } from '../kernel/run-command'
import { chartPath, portolan } from './chart'
import { imageFiles } from './container'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { type KubeletNode, kubeletApiServerFlags, startKubelet } from './kubelet'
import { checkout, type Lab, startLab } from './lab'

/** A base image of this machine's Node.js and a few tools, so no registry is needed. */
function copyBase(root: string) {
  const tools = ['sh', 'ln', 'env', 'tc', 'conntrack', 'bash', 'cat', 'timeout'].map((name) =>
    mustRun(['which', name]).trim(),
  )
  const libraries = mustRun(['ldd', process.execPath, ...tools]).match(/\/\S+(?= \()/g) ?? []
  // Node.js keeps its path, because some builds find their libraries relative to it.
  for (const path of new Set([process.execPath, ...tools, ...libraries, '/bin/sh']))
    cpSync(realpathSync(path), join(root, path))
  mkdirSync(join(root, 'usr/local/bin'), { recursive: true })
  if (process.execPath !== '/usr/local/bin/node') symlinkSync(process.execPath, join(root, 'usr/local/bin/node'))
}

/** The output of the build stage, taken from the checkout to avoid a second npm install. */
function copyApp(root: string) {
  const { dependencies, bundleDependencies } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'))
  const selectors = Object.keys(dependencies)
    .filter((name) => !bundleDependencies.includes(name))
    .flatMap((name) => [`:root > [name="${name}"]`, `:root > [name="${name}"] *`])
  const modules: { location: string }[] = JSON.parse(mustRun(['npm', '--prefix', checkout, 'query', selectors.join()]))
  const paths = [...imageFiles.filter((name) => name !== 'node_modules'), ...modules.map(({ location }) => location)]
  mkdirSync(root, { recursive: true })
  mustRun(['env', '-C', checkout, 'cp', '-r', '--parents', ...paths, root])
}

/** Returns the archives of the Containerfile's image and of a pause image. */
async function buildImages(lab: Lab, directory: string): Promise<string[]> {
  const storage = [`--root=${directory}/store`, `--runroot=${directory}/run`, '--storage-driver=vfs']
  const buildah = async (...args: string[]) => (await lab.hub.run(['buildah', ...storage, ...args])).trim()
  const base = await buildah('from', 'scratch')
  copyBase(await buildah('mount', base))
  await buildah('commit', '--rm', base, 'localhost/base')
  copyApp(join(directory, 'build/app'))
  const inputs = ['--build-arg=BASE_IMAGE=localhost/base', `--build-context=build=${directory}/build`]
  const [file, tag] = [
    `--file=${join(checkout, 'Containerfile')}`,
    `--tag=docker-archive:${directory}/portolan.tar:localhost/portolan:lab`,
  ]
  await buildah('build', '--isolation=chroot', '--pull-never', ...inputs, file, tag, `${directory}/build`)
  const pause = await buildah('from', 'scratch')
  mustRun(
    ['gcc', '-static', '-xc', '-', '-o', `${await buildah('mount', pause)}/pause`],
    'int pause(void); int main() { for (;;) pause(); }',
  )
  await buildah('config', '--entrypoint=["/pause"]', pause)
  await buildah('commit', pause, `docker-archive:${directory}/pause.tar:localhost/pause:latest`)
  return [`${directory}/portolan.tar`, `${directory}/pause.tar`]
}

describeLab('the image and the chart on a real kubelet', () => {
  let lab: Lab
  let node: KubeletNode
  let directory: string
  const kubectl = (...args: string[]) => lab.kubectl(['--namespace=portolan', ...args])
  const inBroker = (...command: string[]) => kubectl('exec', 'deployment/portolan-broker', '--', ...command)

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'portolan-image-'))
    lab = await startLab({ apiServerFlags: kubeletApiServerFlags })
    node = await startKubelet(lab, await buildImages(lab, directory))
    const term = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node.name] }] }
    const spec = {
      capacity: { storage: '10Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path: '/var/lib/volume' },
      nodeAffinity: { required: { nodeSelectorTerms: [term] } },
    }
    await lab.apply([{ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'local' }, spec }])
    // The agent needs BPF, which a user namespace does not have.
    const values = '--set=image.tag=lab,image.pullPolicy=Never,agent.nodeSelector.bpf=available'
    const install = [
      'install',
      'portolan',
      chartPath,
      '--namespace=portolan',
      '--create-namespace',
      values,
      '--wait',
      '--timeout=3m',
    ]
    await lab.hub.run(['helm', ...install]).catch(async (cause) => {
      throw new Error(`${await kubectl('get', 'events')}\n${node.logs()}`, { cause })
    })
  }, 600_000)
  afterAll(async () => {
    await node?.stop()
    await lab?.stop()
    rmSync(directory, { recursive: true, force: true })
  })

  test('the broker runs as non-root, with its database on the volume', async () => {
    const facts = 'require("/app/node_modules/koffi") && [process.getuid(), fs.existsSync("/data/database")].join(" ")'
    expect(await inBroker('node', '-p', facts)).toBe('65532 true\n')
  })

  test('the image has the CLI and the samples', async () => {
    expect(await inBroker('portolan', 'endpoints', '--from', '/app/samples/shop')).toContain('web')
  })

  test('the controller reaches the API through its Service and takes the Lease', async () => {
    const holder = () => kubectl('get', 'lease', 'portolan-controller', '--output=jsonpath={.spec.holderIdentity}')
    await expect.poll(holder, { timeout: 60_000 }).toContain('portolan-controller-')
  })

  test('path --probe connects from the source pod and compares the result with the prediction', async () => {
    const ip = await kubectl(
      'get',
      'pods',
      '-l',
      'app.kubernetes.io/component=broker',
      '-o=jsonpath={.items[0].status.podIP}',
    )
    const probe = async (port: number) => {
      const words = ['path', 'portolan/deployment/portolan-controller', `${ip}:${port}`, '--probe']
      const run = lab.hub.spawn([...portolan, ...words], { input: '' })
      return { code: await run.ended, output: run.output().replace(/\s+/g, ' ') }
    }
    const [open, closed] = await Promise.all([probe(8090), probe(8091)])
    expect(open).toEqual({
      code: 0,
      output: expect.stringMatching(/PROBE connected .* as predicted/),
    })
    expect(closed).toEqual({
      code: 1,
      output: expect.stringMatching(/predicted: allowed; real connection: refused.*flow\.prediction-differs/),
    })
  }, 120_000)

  test('policy verify runs restricted pods, and finds that nothing enforces policies', async () => {
    const running = lab.hub.spawn([...portolan, 'policy', 'verify', '--yes', '--image=localhost/portolan:lab'], {
      input: '',
    })
    expect(await running.ended, running.output()).toBe(1)
    expect(running.stdout()).toMatch(/Open +node-a: ingress and egress over IPv4, inside the node, by pod IP/)
  })

  describe('portolan record, once the chart is gone', () => {
    const record = (...words: string[]) =>
      lab.hub.spawn([...portolan, 'record', '--yes', ...words], {
        input: '',
        cwd: directory,
        env: { TMPDIR: directory },
      })
    const leftovers = () => lab.kubectl(['get', 'jobs,pods', '--namespace=default', '--output=name'])
    beforeAll(() => lab.hub.run(['helm', 'uninstall', 'portolan', '--namespace=portolan']))

    test('copies the agent through exec, and runs no test on a node without BPF', async () => {
      const running = record('--image=localhost/portolan:lab', '--', 'touch', 'tested')
      expect(await running.ended, running.output()).toBe(2)
      expect(running.output()).toMatch(/node-a: cannot capture flows: .*EPERM/s)
      expect([existsSync(join(directory, 'tested')), await leftovers()]).toEqual([false, ''])
    })

    test('names an image that cannot start, and deletes its Job', async () => {
      const running = record('--image=localhost/Invalid:name')
      expect(await running.ended, running.output()).toBe(2)
      expect(running.output()).toMatch(/node-a: InvalidImageName.*--image/s)
      expect(await leftovers()).toBe('')
    })

    test('leaves nothing when it is suspended, whether or not the container has started', async () => {
      const suspended = ['localhost/portolan:lab', 'localhost/Invalid:name'].map((image) => record(`--image=${image}`))
      const listJobs = async () => (await lab.api('GET', '/apis/batch/v1/namespaces/default/jobs')).items
      const jobOf = async (image: string) =>
        (await listJobs()).find((job: Json) => job.spec.template.spec.containers[0].image.includes(image)) ?? false
      const [, unstarted] = await Promise.all(
        ['portolan', 'Invalid'].map(async (image, at) => {
          const job = await eventually(`the Job with the image ${image}`, () => jobOf(image), 120_000)
          suspended[at].child.kill('SIGSTOP')
          return job
        }),
      )
      // This shortens the wait for the deadline.
      expect(unstarted.spec.activeDeadlineSeconds).toBeLessThan(600)
      const patch = { spec: { activeDeadlineSeconds: 5 } }
      await lab.api('PATCH', `/apis/batch/v1/namespaces/default/jobs/${unstarted.metadata.name}`, patch)
      await expect.poll(leftovers, { timeout: 180_000, interval: 2000 }).toBe('')
      for (const running of suspended) await running.stop('SIGKILL')
    })
  })
})
