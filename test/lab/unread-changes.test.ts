/** The check of a pull request: a changed manifest that was not understood, and that nothing proves harmless, never passes. */
import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

const record = '--from ./cluster.yaml --flows ./flows.jsonl'

function caseOf(name: string) {
  const copy = copyOfCase(name, 'test/review-files/changes')
  const edit = (file: string, old: string | RegExp, next: string): void => {
    const text = copy.read(file)
    expect(text).toMatch(old)
    copy.write(file, text.replace(old, next))
  }
  return { ...copy, edit }
}

describeLab('a call that a change declares', () => {
  useRenderTools()

  test('is cut, although an address block without its client stands beside the rule', async () => {
    const { code, titles } = await caseOf('declared').review(`./monitor --base ./base ${record}`)
    expect([code, titles]).toEqual([1, ['denied watch/prometheus → mill/sieve:7101']])
  })

  test('stays a doubt if the block has the present pod of its client', async () => {
    const copy = caseOf('declared')
    for (const side of ['base', 'monitor']) copy.edit(`${side}/apps/door/all.yaml`, '100.96.0.0/12', '172.22.1.16/28')
    expect((await copy.review(`./monitor --base ./base ${record}`)).code).toBe(3)
  })

  test('can be that of a webhook', async () => {
    const { code, titles } = await caseOf('declared').review(`./webhook --base ./base ${record}`)
    expect([code, titles]).toEqual([1, ['denied any client → mill/sieve:7101']])
  })

  test('passes with a rule for the webhook', async () => {
    const copy = caseOf('declared')
    const [{ id }] = (await copy.review(`./webhook --base ./base ${record}`)).items
    await copy.review(`./webhook -A ${record} --allow ${id} --allow usual`)
    expect((await copy.review(`./webhook --base ./base ${record}`)).code).toBe(0)
  })
})

describeLab('a directory that nothing deploys, and that fails on both sides', () => {
  useRenderTools()
  const words = `./leftover --base ./leftover-base ${record}`

  test('does not stop a change to the deployed units that it includes', async () => {
    expect((await caseOf('declared').review(words)).code).toBe(0)
  })

  test('does not hide a cut in those units', async () => {
    const copy = caseOf('declared')
    copy.edit('leftover/apps/door/all.yaml', '    - podSelector: {}\n', '')
    expect((await copy.review(words)).code).toBe(1)
  })

  test('stops a change to a policy that only it includes', async () => {
    const copy = caseOf('declared')
    for (const side of ['leftover', 'leftover-base']) {
      copy.edit(`${side}/apps/kustomization.yaml`, 'gone', 'gone, own.yaml')
      copy.write(`${side}/apps/own.yaml`, copy.read('base/apps/door/all.yaml').replace('inside', side))
    }
    expect((await copy.review(words)).code).toBe(3)
  })
})

describeLab("a cluster's first policy", () => {
  useRenderTools()

  test('is judged when it moves from a draft into a deployed overlay', async () => {
    const { code, titles } = await caseOf('first-policy').review(`./change --base ./base ${record}`)
    expect(code).toBe(1)
    expect(titles).toContain('denied mill/hopper → mill/sieve:7101')
  })
})

describeLab('the base of a unit that was not rendered', () => {
  useRenderTools()
  const words = `./change/clusters/one --base ./base/clusters/one ${record}`
  const [policy, workload] = ['change/apps/bases/door/all.yaml', 'change/apps/bases/sieve/all.yaml']
  function unchanged() {
    const copy = caseOf('artifact')
    copy.write(policy, copy.read('base/apps/bases/door/all.yaml'))
    return copy
  }

  test('stops a change to its policy, and names the file', async () => {
    const { code, items } = await caseOf('artifact').review(words)
    expect([code, items.map(({ facts: [{ file }] }) => file)]).toEqual([3, ['apps/bases/door/all.yaml']])
  })

  test('stops a change to the port of its workload', async () => {
    const copy = unchanged()
    copy.edit(workload, 'containerPort: 7101', 'containerPort: 7200')
    expect((await copy.review(words)).code).toBe(3)
  })

  test.each([
    ['an image tag', /image: x\b.*/, 'image: x:2.0'],
    ['resources', /( +)image: .*\n/, '$&$1resources: {limits: {memory: 1Gi}}\n'],
    ['a comment', /^/, '# The sieve.\n'],
    ['a Role', /$/, '---\napiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: sieve}\n'],
  ])('passes a change of %s', async (_, old, next) => {
    const copy = unchanged()
    copy.edit(workload, old, next)
    expect((await copy.review(words)).code).toBe(0)
  })

  test('passes once the user accepts that version, and stops the next one', async () => {
    const copy = caseOf('artifact')
    const [{ id }] = (await copy.review(words)).items
    expect((await copy.review(`${words} --allow ${id} --reason checked`)).code).toBe(0)
    copy.edit(policy, 'port: 1}', 'port: 2}')
    expect((await copy.review(words)).code).toBe(3)
  })
})

describeLab('a unit whose files Portolan cannot locate', () => {
  useRenderTools()

  test('stops a change to a policy that nothing else deploys', async () => {
    const copy = caseOf('artifact')
    for (const side of ['base', 'change']) copy.edit(`${side}/clusters/one/all.yaml`, './apps/door', './door')
    expect((await copy.review(`./change --base ./base ${record}`)).code).not.toBe(0)
  })
})

describeLab('a template of a workload', () => {
  useRenderTools()
  const pod = (port: number, tag: string): string =>
    `kind: Deployment\napiVersion: apps/v1\nmetadata: {name: oven, namespace: mill}\nspec:\n  replicas: COUNT\n  template:\n    spec:\n      containers:\n      - image: oven:${tag}\n        ports: [{containerPort: ${port}}]\n`
  const templates = {
    'oven.yaml.j2': (text: string) => text.replace('COUNT', '{{ count }}'),
    'oven.yaml': (text: string) =>
      `apiVersion: template.openshift.io/v1\nkind: Template\nmetadata: {name: oven}\nobjects:\n-\n${text.replaceAll(/^(?=.)/gm, '  ')}`,
  }

  test.each(Object.entries(templates))('in %s stops a new port, and passes a new image tag', async (name, wrap) => {
    const copy = caseOf('declared')
    for (const side of ['before', 'after']) copy.write(`${side}/inside.yaml`, copy.read('base/apps/door/all.yaml'))
    copy.write(`before/${name}`, wrap(pod(80, '1.0')))
    copy.write(`after/${name}`, wrap(pod(81, '1.0')))
    expect((await copy.review(`./after --base ./before ${record}`)).code).toBe(3)
    copy.write(`after/${name}`, wrap(pod(80, '2.0')))
    expect((await copy.review(`./after --base ./before ${record}`)).code).toBe(0)
  })
})

describeLab('a changed local chart of Flux', () => {
  useRenderTools()
  const words = './change --base ./base'

  test('stops the change while it keeps its version', async () => {
    const { code, out } = await caseOf('local-chart').run(`policy review ${words}`)
    expect(code).toBe(3)
    expect(out).toContain('raise the version in Chart.yaml')
  })

  test('passes with a new version', async () => {
    const copy = caseOf('local-chart')
    copy.edit('change/charts/net/Chart.yaml', /^version: .*/m, 'version: 9.0.0')
    expect((await copy.review(words)).code).toBe(0)
  })

  test('passes with the strategy Revision', async () => {
    const copy = caseOf('local-chart')
    for (const side of ['base', 'change'])
      copy.edit(`${side}/fleet/root.yaml`, 'chart: ./charts/net,', 'chart: ./charts/net, reconcileStrategy: Revision,')
    expect((await copy.review(words)).code).toBe(0)
  })
})

describeLab('a policy without a namespace', () => {
  useRenderTools()
  const denyAll =
    'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: deny}\nspec: {podSelector: {}}\n'

  test('is named by a review that leaves it out', async () => {
    const copy = caseOf('declared')
    copy.write('plain/network/deny.yaml', denyAll)
    expect((await copy.run(`policy review ./plain -A ${record}`)).err).toMatch(/left out.*plain\/network\/deny\.yaml/)
    expect((await copy.run(`policy review ./plain -n mill ${record}`)).err).not.toContain('left out')
  })

  test('is not named if its folder has the name of a namespace', async () => {
    const copy = caseOf('declared')
    copy.write('plain/mill/deny.yaml', denyAll)
    expect((await copy.run(`policy review ./plain -A ${record}`)).err).not.toContain('left out')
  })

  test('stops the change that adds it', async () => {
    const copy = caseOf('declared')
    for (const side of ['before', 'after']) copy.write(`${side}/mill/inside.yaml`, copy.read('base/apps/door/all.yaml'))
    copy.write('after/network/deny.yaml', denyAll)
    expect((await copy.review(`./after --base ./before ${record}`)).code).toBe(3)
    rmSync(copy.path('after/network'), { recursive: true })
    expect((await copy.review(`./after --base ./before ${record}`)).code).toBe(0)
  })
})
