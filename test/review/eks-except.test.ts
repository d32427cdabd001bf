import { describe, expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { copyOfCase } from '../support/review-copy'

const inputs = '-n shop --flows ./flows.jsonl --flows ./database.jsonl --from ./cluster.yaml'

/** Whether each target is allowed under the cluster's objects and these files. */
async function reaches(copy: ReturnType<typeof copyOfCase>, client: string, files: string, targets: readonly string[]) {
  const from = `./cluster.yaml ${files}`.replaceAll('./', '--from ./')
  const allowed: boolean[] = []
  for (const target of targets) {
    const { out, err } = await copy.run(`policy eval shop/deployment/${client} ${target} ${from} -o json`)
    expect(out, err).not.toBe('')
    allowed.push(JSON.parse(out).allowed)
  }
  return allowed
}

async function writeTrial(copy: ReturnType<typeof copyOfCase>, words: string): Promise<void> {
  copy.write('trial.yaml', (await copy.run(`policy trial ${words} --from ./cluster.yaml --from ./applied.yaml`)).out)
}

describe('the evaluator', () => {
  test('lets an exception close a rule without peers, but not a rule for the pods behind a ClusterIP', async () => {
    const copy = copyOfCase('eks')
    const files = './applied.yaml ./by-hand'
    expect(await reaches(copy, 'api', files, ['10.0.9.21:5432', '203.0.114.7:5432'])).toEqual([false, true])
    expect(await reaches(copy, 'api', files, ['172.20.0.10:53'])).toEqual([true])
  })

  test('names the exception, and ignores it under the semantics of Kubernetes', async () => {
    const { run } = copyOfCase('eks')
    const command =
      'policy eval shop/deployment/api 10.0.9.21:5432 --from ./cluster.yaml --from ./applied.yaml --from ./by-hand'
    expect((await run(`${command} -o json`)).out).toContain('policy.shared-except')
    expect(await run(`${command} --semantics k8s`)).toMatchObject({ code: 0 })
  })
})

describe('a review', () => {
  const allow = '--allow usual --allow 4c6526ec --allow 91dc2e6b --allow 6b680e7f --allow 20fc6367'

  test('writes the internet without except, and keeps DNS and the database', async () => {
    const copy = copyOfCase('eks')
    expect(await copy.review(`./by-hand ${inputs} ${allow}`)).toMatchObject({ status: 'ready', items: [] })
    expect(Object.values(copy.policies('by-hand')).join('')).not.toContain('except')
    const targets = ['172.20.0.10:53', '10.0.9.20:5432', '203.0.114.7:443', '10.0.9.20:443', '169.254.169.254:443']
    expect(await reaches(copy, 'api', './by-hand', targets)).toEqual([true, true, true, false, false])
  })

  test('denies one address of a range without except', async () => {
    const copy = copyOfCase('eks')
    const range = '  - to: [{ipBlock: {cidr: 10.0.9.0/24}}]\n    ports:'
    copy.write('by-hand/database.yaml', copy.read('by-hand/database.yaml').replace('  - ports:', range))
    copy.write('database.jsonl', copy.read('database.jsonl').replaceAll(/,\s*"dnsName":\s*"[^"]*"/g, ''))
    const id = itemId('denied', 'shop', 'shop/Deployment/api 10.0.9.20 5432/TCP')
    expect(await copy.review(`./by-hand ${inputs} --deny ${id}`)).toMatchObject({ err: '' })
    expect(copy.read('by-hand/database.yaml')).not.toContain('except')
    expect(await reaches(copy, 'api', './by-hand', ['10.0.9.20:5432', '10.0.9.21:5432'])).toEqual([false, true])
  })

  test('removes every range of the internet', async () => {
    const copy = copyOfCase('eks')
    await copy.review(`./by-hand ${inputs} ${allow}`)
    const text = () => Object.values(copy.policies('by-hand')).join('')
    expect(text()).toContain('cidr: 128.0.0.0/')
    expect(await copy.review(`./by-hand ${inputs} --remove 762875a2`)).toMatchObject({ err: '' })
    expect(text()).not.toContain('cidr: 128.0.0.0/')
  })

  test('rewrites the except of an earlier release on request', async () => {
    const copy = copyOfCase('eks')
    copy.write('by-hand/applied.yaml', copy.read('applied.yaml'))
    const id = itemId('fragile', 'shop', 'except NetworkPolicy shop/api-deployment')
    expect((await copy.review(`./by-hand ${inputs}`)).items).toContainEqual(expect.objectContaining({ id }))
    expect(await copy.review(`./by-hand ${inputs} --allow ${id}`)).toMatchObject({ err: '' })
    expect(copy.read('by-hand/applied.yaml')).not.toContain('except:')
    const targets = ['10.0.9.21:5432', '203.0.114.7:443', '10.0.9.20:443']
    expect(await reaches(copy, 'api', './by-hand', targets)).toEqual([true, true, false])
  })
})

describe('a trial', () => {
  test('of a namespace opens the ranges that its policies except', async () => {
    const copy = copyOfCase('eks')
    await writeTrial(copy, '-n shop')
    expect(await reaches(copy, 'api', './applied.yaml ./trial.yaml', ['172.20.1.11:6379', '10.0.9.20:5432'])).toEqual([
      true,
      true,
    ])
  })

  test('of a workload opens them too, except the link-local range', async () => {
    const copy = copyOfCase('eks')
    await writeTrial(copy, 'shop/api')
    expect(await reaches(copy, 'api', './applied.yaml ./trial.yaml', ['10.0.9.20:5432', '169.254.169.254:80'])).toEqual(
      [true, false],
    )
  })

  test('takes no access away', async () => {
    const copy = copyOfCase('eks')
    await writeTrial(copy, 'shop/web --from ./web-to-any.yaml')
    expect(copy.read('trial.yaml')).not.toContain('except')
    expect(await reaches(copy, 'web', './applied.yaml ./web-to-any.yaml ./trial.yaml', ['169.254.170.23:80'])).toEqual([
      true,
    ])
  })
})
