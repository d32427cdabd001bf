import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { flowsFileReader } from '#flows/file/read-flows-file'
import { createFlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { addFlowsToCollector, collectedConnections, createFlowCollector } from '#policies/record/gather-flows'
import { flowsOf, objectsOf } from '../../../test/support/cluster-sketch'
import { policy } from '../../../test/support/review'
import { type Checking, type Claim, findCounterexamples, findDisagreements } from './check-claims'
import { evaluateUnrecorded, nameOfEnd } from './match-denial'
import { type Replayed, replayRecord } from './replay-record'

const sketch = {
  workloads: ['shop/web', 'shop/api', 'shop/db', 'shop/debug', 'kube-system/coredns'],
  calls: [
    ['shop/api', 'shop/db', 5432],
    ['shop/debug', 'shop/db', 5432],
    ['shop/web', 'shop/db', 5432],
    ['shop/web', '10.20.1.15 orders.example.com', 443],
    ['shop/api', '10.20.1.15', 443],
    ['shop/web', '192.168.7.2', 10250],
    ['shop/web', 'kube-system/coredns', 53],
  ],
  objects: `---
{apiVersion: v1, kind: Node, metadata: {name: b}, status: {addresses: [{type: InternalIP, address: 192.168.7.2}]}}
---
${policy('db', 'podSelector: {matchLabels: {app: db}}\ningress: [{from: [{podSelector: {matchLabels: {app: api}}}]}]', 'shop')}`,
} as const

/** The review makes one claim about every connection. shop/debug has the labels of shop/api. */
function checkingWith(claim: Claim, semantics?: 'cilium'): Checking {
  const cluster = parseCluster(objectsOf(sketch).replaceAll('app: debug', 'app: api')).value
  const flows = flowsFileReader('flows').add(flowsOf(sketch).replaceAll('"app":"debug"', '"app":"api"'))
  const collector = addFlowsToCollector(createFlowCollector(directoryOfCluster(cluster)), flows)
  const { base } = preparedPoliciesOf(createContext({ cluster }, { semantics }))
  const evaluator = createFlowEvaluator(base, collector.ends.index, collector.ends)
  const replayed = replayRecord(evaluator, [...collectedConnections(collector)], (end) => end)
  return { evaluator, replayed, since: 0, aliasesOf: () => [], claimOf: () => claim }
}

const titlesOf = (some: readonly Replayed[]) =>
  [...new Set(some.map(({ pair }) => `${nameOfEnd(pair.source)} ${nameOfEnd(pair.target)}`))].sort()

function disagreeing(checking: Checking, kind: 'cut' | 'open', denials = []) {
  return titlesOf(findDisagreements(checking, denials).flatMap((one) => (one.kind === kind ? one.connection : [])))
}

test.each([
  ['shop/web -> orders.example.com', [], ['shop/web orders.example.com']],
  ['shop/api -> *.example.com', [], ['shop/api 10.20.1.15']],
  ['shop/web -> 10.20.0.0/16', [], ['shop/web orders.example.com']],
  ['shop/api -> 10.244.0.0/16:5432', [], ['shop/api shop/db']],
  ['shop/* -> 192.168.7.0/24', [], ['shop/web node b']],
  ['* -> shop/db:5432', ['shop/api -> shop/db:5432'], ['shop/debug shop/db']],
  ['* -> shop/db:5432', ['shop/app=api -> shop/db:5432'], []],
  ['shop/web -> shop/db', [], []],
  ['shop/* -> internet', [], []],
  ['shop/* -> kube-system/*', [], []],
  ['shop/* -> kube-system/*:53', [], ['shop/web kube-system/coredns']],
])('the guarantee %s, except %j, has the counterexamples %j', (guarantee, exceptions, expected) => {
  for (const semantics of [undefined, 'cilium'] as const) {
    const excepted = exceptions.map((text) => parsePattern(text))
    const found = findCounterexamples(checkingWith('works', semantics), parsePattern(guarantee), excepted)
    expect(titlesOf(found)).toEqual(expected)
  }
})

test.each([
  ['works', ['shop/web shop/db']],
  ['ended', ['shop/web shop/db']],
  ['fails', []],
  ['at-risk', []],
] as const)('the claim "%s" about recent calls of running pods is refuted by the cuts %j', (claim, expected) => {
  expect(disagreeing(checkingWith(claim), 'cut')).toEqual(expected)
})

test('an old connection can have ended', () => {
  expect(disagreeing({ ...checkingWith('ended'), since: Number.POSITIVE_INFINITY }, 'cut')).toEqual([])
})

const denial = {
  id: 'a',
  source: 'shop/api',
  target: 'orders.example.com',
  port: 443,
  protocol: 'TCP',
  addresses: ['10.20.1.15'],
}

test('a denial that the review has overlooked is found by the address of its name', () => {
  expect(disagreeing(checkingWith('works'), 'open', [denial])).toEqual(['shop/api 10.20.1.15'])
  expect(disagreeing(checkingWith('admitted'), 'open', [denial])).toEqual([])
})

test('a denial without a recorded connection is evaluated for the present workloads', () => {
  const { evaluator } = checkingWith('works')
  const from = (source: string) =>
    evaluateUnrecorded(evaluator, { ...denial, source, target: 'shop/db', addresses: [] })
  expect(['shop/web', 'shop/api', 'shop/gone'].map(from)).toEqual([['fails'], ['passes'], []])
})
