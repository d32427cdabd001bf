import { describe, expect, test } from 'vitest'
import { afterStaging, tableOf, toGateway } from '../../../../test/support/after-staging'

describe('what only the other cluster has', () => {
  const answers = { 'shop/api → pay/gateway:8080': 'allow' }

  test('is a separate question without a proposal, and does not affect the status', async () => {
    const { like, closeLike, evaluate } = await afterStaging([toGateway], answers, [])
    const closed = await closeLike()
    expect([closed.status, tableOf(closed, 'elsewhere')]).toEqual([
      'ready',
      { 'shop/api → pay/gateway:8080': undefined },
    ])
    const [offer] = closed.questions[0].choices
    expect(offer.isSuggested).toBe(false)
    expect(await evaluate('shop/deploy/api', 'pay/deploy/gateway', '--port', '8080')).toBe(1)
    const taken = await like(...offer.args, '--reason', 'release 42')
    expect([taken.status, taken.questions], taken.err).toEqual(['ready', []])
    expect(JSON.stringify(taken.summary.patterns)).toContain('release 42')
    expect(await evaluate('shop/deploy/api', 'pay/deploy/gateway', '--port', '8080')).toBe(0)
  })

  test('includes a group', async () => {
    const { like, closeLike, read } = await afterStaging([], {}, [], '--group', 'pay/*')
    const [offer] = (await closeLike()).questions[0].choices
    expect(await like(...offer.args)).toMatchObject({ err: '', status: 'ready', questions: [] })
    expect(read('policies/pay/portolan-access.txt')).toContain('group pay/*')
  })

  test('is not offered if it would become an exception to a guarantee of this cluster', async () => {
    const { like } = await afterStaging([toGateway], answers, [])
    expect(tableOf(await like('--allow', 'usual', '--never', '* -> pay/*'), 'elsewhere')).toEqual({})
  })
})
