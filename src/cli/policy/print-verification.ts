/** Prints the result of `policy verify`, and returns its exit status. */

import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { type Block, field, gap } from '#policies/words/layout'
import type { OpenNamespace } from '#query/verify/find-open-namespaces'
import type { NodeTest } from '#sources/verify/test-pair'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { printReport } from '../print-report'
import type { InterpretedRun } from './interpret-test-run'
import { writerOf } from './print-review'

type NodeResult = {
  readonly node: string
  /** The worst of its tests. */
  readonly result: NodeTest['result']
  readonly tests: readonly Omit<NodeTest, 'node'>[]
}

type Occasion = { readonly time: string; readonly context: string; readonly nodeSelector: string | null }

type Verification = Occasion &
  Omit<InterpretedRun, 'tests' | 'newNamespaceTests'> & {
    readonly result: NodeResult['result']
    readonly nodes: readonly NodeResult[]
    /** The attempts that only the policy of `namespace *` denies, if there were any. */
    readonly newNamespace?: readonly NodeResult[]
  }

/** No run of the test covers these. */
const neverCovered = [
  'UDP and SCTP',
  'Pods on the host network',
  'The first moment of a new pod, in which some plugins leave it open or refuse its allowed calls',
  'Traffic to the internet, or through a NodePort or a load balancer',
  'Pods that bypass the network plugin, such as those with their own security groups',
  'What your own policies allow',
]

export function verificationOf(interpreted: InterpretedRun, occasion: Occasion): Verification {
  const { tests, newNamespaceTests, leftOut, ...run } = interpreted
  const [nodes, newNamespace] = [resultsOfNodes(tests), resultsOfNodes(newNamespaceTests)]
  return {
    result: worstOf([...nodes, ...newNamespace]),
    ...occasion,
    nodes,
    ...(newNamespace.length > 0 && { newNamespace }),
    ...run,
    leftOut: [...neverCovered, ...leftOut],
  }
}

function resultsOfNodes(tests: readonly NodeTest[]): readonly NodeResult[] {
  return [...groupBy(tests, ({ node }) => node)]
    .map(([node, own]) => ({
      node,
      result: worstOf(own),
      tests: own.map(({ node: _, ...test }) => test).sort(compareTests),
    }))
    .sort((a, b) => compareText(a.node, b.node))
}

function worstOf(results: readonly Pick<NodeResult, 'result'>[]): NodeResult['result'] {
  const worstFirst = ['got-through', 'not-tested', 'blocked'] as const
  return worstFirst.find((wanted) => results.some(({ result }) => result === wanted)) ?? 'not-tested'
}

function compareTests(a: Omit<NodeTest, 'node'>, b: Omit<NodeTest, 'node'>): number {
  return (
    compareText(a.path ?? '', b.path ?? '') ||
    Number(a.clusterIP !== null) - Number(b.clusterIP !== null) ||
    compareText(b.direction, a.direction) ||
    compareText(a.family ?? '', b.family ?? '')
  )
}

const statuses = { blocked: 'ok', 'got-through': 'failed', 'not-tested': 'unknown' } as const

export function printVerification(io: Io, verification: Verification, output: string): ExitCode {
  const report = { result: verification, status: statuses[verification.result], findings: [] }
  return printReport(io, report, output, () => writerOf(io, output)(layOut(verification, output !== 'text')))
}

function layOut(verification: Verification, listsAttempts: boolean): readonly Block[] {
  const { nodes, newNamespace = [], settings, openNamespaces, namespace, time, context, nodeSelector } = verification
  const unexplained = ['No setting that Portolan knows explains this.', suggestCheck(nodes)]
  const isAdmitted = nodes.some(({ tests }) => tests.some((test) => 'admittedBy' in test))
  const withoutAdmission = 'Run the test with -n NAMESPACE in a namespace whose policies do not admit the test pods.'
  const causes = settings.flatMap(({ cause, fix }) => [...field('Likely', [cause]), ...field('Fix', fix ? [fix] : [])])
  return [
    headlineOf(verification),
    ...field('Open', describeNodes(nodes, 'got-through')),
    ...(worstOf(nodes) !== 'got-through' ? [] : causes.length > 0 ? causes : field('Cause', unexplained)),
    ...field('Not tested', describeNodes(nodes, 'not-tested')),
    ...field('Fix', isAdmitted ? [withoutAdmission] : []),
    ...field('Blocked', describeNodes(nodes, 'blocked')),
    ...field('New', describeNewNamespace(newNamespace)),
    gap,
    ...field('Namespaces', describeNamespaces(openNamespaces)),
    ...field('Tested', [
      `context ${context}${namespace === null ? '' : `, in namespace ${namespace}`}${nodeSelector === null ? '' : `, only the nodes that match ${nodeSelector}`}, at ${time.replace(/\.\d+Z$/, 'Z')}`,
    ]),
    ...field('Left out', verification.leftOut),
    ...(listsAttempts ? [attemptTable(verification)] : []),
  ]
}

/** The paths that got through suggest where to look. */
function suggestCheck(nodes: readonly NodeResult[]): string {
  const tests = nodes.flatMap((node) => node.tests)
  const open = tests.filter(({ result }) => result === 'got-through')
  if (open.every(({ clusterIP }) => clusterIP !== null))
    return "Check that your network plugin filters calls to a Service, and that kube-proxy does not give them the node's address."
  const blocksAcross = tests.some(({ path, result }) => path === 'across-nodes' && result === 'blocked')
  if (blocksAcross && open.every(({ path }) => path === 'inside-node'))
    return 'If the pods of a node share a Linux bridge, check that the sysctls net.bridge.bridge-nf-call-iptables and net.bridge.bridge-nf-call-ip6tables are 1 there.'
  return 'Check that your network plugin enforces NetworkPolicy, that its agent runs on these nodes, and that no cluster-wide policy allows everything.'
}

function describeNewNamespace(nodes: readonly NodeResult[]): readonly string[] {
  if (nodes.length === 0) return []
  if (worstOf(nodes) === 'blocked')
    return [`A new namespace is closed in both directions on ${pluralize(nodes.length, 'node')}.`]
  const open = describeNodes(nodes, 'got-through').map((text) => `A new namespace is open on ${text}`)
  const cause =
    'Check that the plugin has accepted the policy of "namespace *", and that no other policy allows everything.'
  return [
    ...(open.length === 0 ? [] : [...open, cause]),
    ...describeNodes(nodes, 'not-tested').map((text) => `A new namespace was not tested on ${text}`),
  ]
}

function headlineOf({ result, nodes }: Verification): Block {
  if (result === 'got-through' && worstOf(nodes) !== result)
    return { kind: 'verdict', verdict: 'FAIL', tone: 'bad', text: 'A new namespace is not closed.' }
  const count = (wanted: NodeResult['result']): number => nodes.filter((node) => node.result === wanted).length
  const of = (wanted: NodeResult['result']): string => `${count(wanted)} of ${pluralize(nodes.length, 'node')}`
  const blocked = `${of('blocked')} blocked every denied connection.`
  const untested = count('not-tested') === 0 ? '' : ` ${count('not-tested')} could not be fully tested.`
  if (result === 'got-through')
    return {
      kind: 'verdict',
      verdict: 'FAIL',
      tone: 'bad',
      text: `${of('got-through')} let a denied connection through.${untested}`,
    }
  if (result === 'blocked') return { kind: 'verdict', verdict: 'OK', tone: 'good', text: blocked }
  return { kind: 'verdict', verdict: 'UNKNOWN', tone: 'unsure', text: blocked + untested }
}

const maxNamespaces = 20

function describeNamespaces(open: readonly OpenNamespace[] | null): readonly string[] {
  if (open === null) return ['Not checked. This result does not show that any namespace is closed.']
  if (open.length === 0) return ['Every namespace has a default deny, and none is on trial.']
  const lacking = groupBy(
    open
      .filter(({ withoutDefaultDeny }) => withoutDefaultDeny.length > 0)
      .toSorted((a, b) => +a.isPlatform - +b.isPlatform),
    ({ withoutDefaultDeny: [direction, other], isPlatform }) =>
      `No default deny${other === undefined ? ` for ${direction}` : ''}${isPlatform ? ', in the platform' : ''}`,
  )
  const onTrial = open.filter(({ isOnTrial }) => isOnTrial)
  const namesOf = (some: readonly OpenNamespace[]): string =>
    joinWithLimit(
      some.map(({ namespace }) => namespace),
      maxNamespaces,
    )
  return [
    ...[...lacking].map(([text, same]) => `${text}: ${namesOf(same)}`),
    ...(onTrial.length === 0 ? [] : [`On trial: ${namesOf(onTrial)}`]),
    'These stay open, whatever the nodes enforce. They do not change the result.',
  ]
}

/** One line for all nodes with the same directions, families, paths and reason. */
function describeNodes(nodes: readonly NodeResult[], result: NodeResult['result']): readonly string[] {
  const parts = nodes.flatMap(({ node, tests }) => {
    const own = tests.filter((test) => test.result === result)
    return [...groupBy(own, (test) => ('reason' in test ? `, because ${test.reason}` : ''))].flatMap(([reason, same]) =>
      describePaths(same).map((text) => ({ node, text: text + reason })),
    )
  })
  return [...groupBy(parts, ({ text }) => text)].map(
    ([text, same]) => `${joinWithLimit(same.map(({ node }) => node))}: ${text}`,
  )
}

const pathWords = { 'across-nodes': 'across nodes', 'inside-node': 'inside the node' } as const

/** Such as `ingress over IPv4, across nodes and inside the node, by pod IP`. Paths with other results get their own line. */
function describePaths(tests: NodeResult['tests']): readonly string[] {
  const routes = [...groupBy(tests, ({ path }) => path)].flatMap(([path, ofPath]) => {
    const targets = [...groupBy(ofPath, targetOf)].map(([target, same]) => ({ target, scope: describeScope(same) }))
    return [...groupBy(targets, ({ scope }) => scope)].map(([scope, same]) => ({
      scope,
      path: path === null ? [] : [pathWords[path]],
      by: joinWithLimit(same.flatMap(({ target }) => target ?? [])),
    }))
  })
  return [...groupBy(routes, ({ scope, by }) => `${scope} ${by}`).values()].map((same) => {
    const [{ scope, by }] = same
    return [scope, joinWithLimit(same.flatMap(({ path }) => path)), by && `by ${by}`].filter(Boolean).join(', ')
  })
}

function targetOf({ clusterIP, server }: NodeResult['tests'][number]): string | undefined {
  return server === null ? undefined : clusterIP === null ? 'pod IP' : 'ClusterIP'
}

/** Such as `ingress and egress over IPv4`. */
function describeScope(tests: NodeResult['tests']): string {
  const directions = [...groupBy(tests, ({ direction }) => direction)].map(([direction, same]) => ({
    direction,
    families: joinWithLimit([...new Set(same.flatMap(({ family }) => family ?? []))]),
  }))
  return [...groupBy(directions, ({ families }) => families)]
    .map(
      ([families, same]) => joinWithLimit(same.map(({ direction }) => direction)) + (families && ` over ${families}`),
    )
    .join(', ')
}

function attemptTable({ nodes }: Verification): Block {
  const printEnd = (end: NodeResult['tests'][number]['client']): string =>
    end === null ? '-' : `${end.pod} on ${end.node}`
  const rows = nodes.flatMap(({ node, tests }) =>
    tests.map((test) => [
      ...[node, test.direction, test.path === null ? '-' : pathWords[test.path], targetOf(test) ?? '-'],
      ...[test.family ?? '-', test.result.replace('-', ' '), printEnd(test.client), printEnd(test.server)],
    ]),
  )
  return { kind: 'table', columns: ['Node', 'Direction', 'Path', 'By', 'Family', 'Result', 'Client', 'Server'], rows }
}
