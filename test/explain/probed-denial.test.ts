/** The first line of `explain --probe` for a connection that a policy denies. */
import { expect, test } from 'vitest'
import { judgeDenial } from '#diagnosis/probes/judge-denial'
import { queryExplain } from '#query/dependency/explain'
import { type Case, lost, noShell, refused, runProbe, sidecar, unknownName } from '../support/probe-cases'
import { admit, running } from '../support/shop-objects'

/** Only `neighbor` may call `web`. It runs beside the client on node a, and `web` runs on node b. */
function explain({ objects = [], ...given }: Case) {
  const run = runProbe({
    source: 'shop/client',
    to: 'shop/svc/web:80',
    objects: [admit('web', 'neighbor'), ...objects],
    ...given,
  })
  const context = { ...run.context, observations: run.observations }
  return queryExplain(context, run.question, { isProbed: true, denial: judgeDenial(run) }).result.verdict
}

test.each<[string, Case, RegExp]>([
  ['is dropped', { client: lost }, /^Blocked: .*the allowed pod shop\/neighbor-0 on a reaches the same server/],
  ['is rejected', { client: refused }, /^Blocked: /],
  ['opens', {}, /^Got through: the policy is not enforced/],
  ['cannot be sent', { client: noShell }, /^Not tried: .*no shell/],
  ['fails like that of an allowed client', { client: lost, controls: [[/neighbor/, lost]] }, /^Unproven: .*fails too/],
  ['fails without a control', { client: lost, controls: [[/neighbor/, noShell]] }, /^Unproven: .*no allowed client/],
  [
    'fails, with a control only on the node of the server',
    { client: lost, objects: [running('neighbor', { nodes: ['b'] })] },
    /^Unproven: .*the path from a/,
  ],
  [
    'opens only at its own proxy',
    { client: { status: undefined }, objects: [running('client', { nodes: ['a'], ...sidecar })] },
    /^Unproven: .*mesh proxy/,
  ],
])('a denied connection that %s', (_title, given, headline) => {
  expect(explain(given)).toMatchObject({ status: 'failed', headline: expect.stringMatching(headline) })
})

test('a name that does not resolve confirms no denial', () => {
  expect(explain({ client: unknownName }).headline).not.toContain('Blocked')
})

test('a rejection is not a second fault', () => {
  expect(explain({ client: refused }).causes.filter(({ status }) => status === 'failed')).toHaveLength(1)
})

test('a connection that got through is offered no rule', () => {
  expect(explain({}).causes.map(({ finding }) => [finding.code, finding.policy])).toEqual([
    ['flow.prediction-differs', undefined],
  ])
})
