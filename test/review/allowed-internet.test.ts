import { describe, expect, test } from 'vitest'
import { shareSetup } from '../support/shared-setup'
import { closed, decisions, shop } from '../support/stated-cases'
import { variants } from '../support/variants'

const file = 'policies/shop/shop.api-deployment.networkpolicy.yaml'
const pattern = 'shop/api -> internet:443'
const denial = 'deny 0000aaaa shop/api → 45.9.9.9:443\n'

async function allowing(text = pattern, ...options: string[]) {
  const cluster = await closed(shop, ...options)
  const allowed = await shareSetup(cluster.path('.'), [text, options], () => cluster.review('--allow', text))
  expect(allowed).toMatchObject({ code: 0 })
  const edit = (path: string, old: string | RegExp, next: string): void => {
    expect(cluster.read(path)).toMatch(old)
    cluster.write(path, cluster.read(path).replace(old, next))
  }
  return { ...cluster, edit }
}

/** The line lacks the exception, so each review also has the item `files-conflict`. */
describe('an exception that is added to the rule by hand', () => {
  test.each(variants(2, ['45.9.9.9/32', '198.51.100.0/23', '91.7.7.0/24', '52.0.0.0/8']))(
    'cuts the pattern at %s',
    async (range) => {
      const { edit, review } = await allowing()
      edit(file, 'except: [', `except: [${range}, `)
      expect((await review()).codes).toEqual(['pattern-denied', 'files-conflict'])
      expect((await review('--allow', pattern)).codes).not.toContain('pattern-denied')
    },
  )

  test.each([
    ['reserved', '127.0.0.0/8, 192.88.99.0/24, 203.0.113.0/24, 240.0.0.0/4, 168.63.129.16/32', ''],
    ['denied', '45.9.9.9/32', denial],
    ['forbidden by a guarantee', '91.7.7.0/24', 'deny shop/* -> 91.7.7.0/24\n'],
  ])('does not cut the pattern if it is %s', async (_, ranges, line) => {
    const { edit, review } = await allowing()
    edit(file, 'except: [', `except: [${ranges}, `)
    edit(decisions, /$/, line)
    expect((await review()).codes).toEqual([...(line === '' ? [] : ['decisions-uncopied']), 'files-conflict'])
  })

  test('is not overridden by a suggestion, and the named guarantee keeps it', async () => {
    const { edit, review, evaluate } = await allowing()
    edit(file, 'except: [', 'except: [91.7.7.0/24, ')
    const [repair] = (await review()).items[0].choices
    expect(repair).toMatchObject({ risks: [{ kind: 'overrides-exception', range: '91.7.7.0/24' }] })
    expect(repair.isSuggested).toBeFalsy()
    expect(await review('--never', repair.risks[0].guarantee)).toMatchObject({ codes: ['files-conflict'] })
    expect(await evaluate('shop/api', '91.7.7.7:443')).toBe(1)
  })

  test('can be a former node if the nodes have public addresses', async () => {
    const { edit, review } = await allowing()
    edit('cluster.yaml', '192.168.7.1', '65.21.0.7')
    edit(file, 'except: [', 'except: [65.21.0.7/32, 95.216.0.3/32, ')
    expect((await review()).codes).toEqual(['files-conflict'])
  })

  test('does not hide that another one was removed', async () => {
    const { edit, review } = await allowing()
    edit(file, '169.254.0.0/16', '203.0.113.0/24')
    expect((await review()).codes).toEqual(['rule-open', 'files-conflict'])
  })
})

test.each(['k8s', 'cilium'])(
  'a rule without IPv6 cuts the pattern once the pods have IPv6, under %s',
  async (engine) => {
    const { edit, review } = await allowing(pattern, '--semantics', engine)
    // Under Cilium, the rule of an IPv4 cluster has no IPv6 block.
    if (engine === 'k8s') edit(file, /^.*::\/0.*\n/m, '')
    expect((await review()).codes).not.toContain('pattern-denied')
    edit('cluster.yaml', /podIP: (10\.244\.0\.(\d+))/g, "podIP: $1, podIPs: [{ip: $1}, {ip: 'fd00::$2'}]")
    expect((await review()).codes).toContain('pattern-denied')
    expect(await review('--allow', pattern)).toMatchObject({
      err: '',
      codes: expect.not.arrayContaining(['pattern-denied']),
    })
  },
)

describe.each([
  ['recorded', [['shop/api', '45.9.9.9', 443, [8]]] as const],
  ['no longer recorded', []],
])('after the rule is removed for a denied address that is %s', (_, calls) => {
  /** The sample has one of two variants for each kind of record. */
  const inTurn = (both: readonly string[]) => variants(1, calls.length > 0 ? both : both.toReversed())

  async function removed(text: string, ...options: string[]) {
    const cluster = await allowing(text, ...options)
    cluster.record({ ...shop, calls: [...shop.calls, ...calls] })
    cluster.edit(decisions, /$/, denial)
    const [admitted] = (await cluster.review()).items
    expect(admitted.facts[0]).toMatchObject({ kind: 'connection-admitted', pattern: text })
    const { items, err } = await cluster.review('--remove', admitted.id)
    expect({ items, err }).toMatchObject({ err: '', items: [{ code: 'pattern-denied' }] })
    return { ...cluster, item: items[0], choice: items[0].choices[0] }
  }

  test.each(inTurn(['k8s', 'cilium']))('the suggested rule leaves out the address, under %s', async (engine) => {
    const { choice, review, evaluate } = await removed(pattern, '--semantics', engine)
    expect(choice).toMatchObject({ verb: 'allow', isSuggested: true, risks: [] })
    expect(await review(...choice.args)).toMatchObject({ code: 0, codes: [] })
    expect([await evaluate('shop/api', '45.9.9.9:443'), await evaluate('shop/api', '45.9.9.8:443')]).toEqual([1, 0])
    expect(await review('--remove', (await review()).summary.patterns.allowed[0].id)).toMatchObject({
      code: 0,
      codes: [],
    })
    expect(await evaluate('shop/api', '45.9.9.8:443')).toBe(1)
  })

  test.each(inTurn(['shop/api -> internet:80,443', 'shop/api -> 45.9.0.0/16:443']))(
    'the rule of %s leaves it out too',
    async (text) => {
      const { choice, review, evaluate } = await removed(text)
      expect(choice).toMatchObject({ verb: 'allow', risks: [] })
      expect(await review(...choice.args)).toMatchObject({ code: 0, codes: [] })
      expect([await evaluate('shop/api', '45.9.9.9:443'), await evaluate('shop/api', '45.9.9.8:443')]).toEqual([1, 0])
    },
  )

  test.each(inTurn(['shop/* -> internet:443', 'shop/api -> internet:400-500']))(
    'the rule of %s would admit it, so it is not offered, and its id is refused',
    async (text) => {
      const { item, review } = await removed(text)
      expect(item.choices.map(({ verb }) => verb)).toEqual(['remove'])
      expect(item.facts).toContainEqual({ kind: 'rule-against-denial', denial: 'shop/api → 45.9.9.9:443' })
      expect(await review('--allow', item.id)).toMatchObject({ code: 2, err: expect.stringContaining('45.9.9.9') })
    },
  )
})

test('the offer of the internet does not claim to admit a denied address, which it leaves out', async () => {
  const { record, review, read, write, evaluate } = await closed()
  record({ ...shop, calls: [...shop.calls, ['shop/api', '52.10.1.5', 443], ['shop/api', '45.9.9.9', 443, [8]]] })
  write(decisions, read(decisions) + denial)
  const offer = (await review()).items[0].choices.find(({ effect }) => effect.kind === 'allow-internet')
  expect(offer.risks).toEqual([{ kind: 'data-can-leave' }])
  await review(...offer.args)
  expect(await evaluate('shop/api', '45.9.9.9:443')).toBe(1)
})
