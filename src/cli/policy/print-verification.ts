/** Prints the result of `policy verify`, and returns its exit status. */

import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import { type Block, field, gap } from '#policies/words/layout'
import type { NodeResult } from '#sources/verify/verify-nodes'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { printReport } from '../print-report'
import { writerOf } from './print-review'

/** A setting of the cluster that can explain why packets got through. */
export type LikelySetting = { readonly cause: string; readonly fix: string | null }

type VerifiedNodes = {
  readonly time: string
  readonly context: string
  readonly namespace: string | null
  readonly nodeSelector: string | null
  readonly nodes: readonly NodeResult[]
  readonly settings: readonly LikelySetting[]
}

type Verification = VerifiedNodes & {
  readonly result: NodeResult['result']
  /** What no run of the test covers. */
  readonly leftOut: readonly string[]
}

const leftOut = [
  'UDP and SCTP',
  'Pods on the host network',
  'Traffic to the internet or through a Service',
  'Pods that bypass the network plugin, such as those with their own security groups',
]

export function verificationOf(verified: VerifiedNodes): Verification {
  const has = (result: NodeResult['result']): boolean => verified.nodes.some((node) => node.result === result)
  return {
    result: has('got-through') ? 'got-through' : has('not-tested') ? 'not-tested' : 'blocked',
    ...verified,
    leftOut,
  }
}

const statuses = { blocked: 'ok', 'got-through': 'failed', 'not-tested': 'unknown' } as const

export function printVerification(io: Io, verification: Verification, output: string): ExitCode {
  const report = { result: verification, status: statuses[verification.result], findings: [] }
  return printReport(io, report, output, () => writerOf(io, output)(layOut(verification, output !== 'text')))
}

function layOut(verification: Verification, listsAttempts: boolean): readonly Block[] {
  const { result, nodes, settings, time, context, nodeSelector } = verification
  const unexplained = [
    'No setting that Portolan knows explains this.',
    'Check that your network plugin enforces NetworkPolicy, that its agent runs on these nodes, and that no cluster-wide policy allows everything.',
  ]
  const causes = settings.flatMap(({ cause, fix }) => [...field('Likely', [cause]), ...field('Fix', fix ? [fix] : [])])
  return [
    headlineOf(verification),
    ...field('Open', describeNodes(nodes, 'got-through')),
    ...(result !== 'got-through' ? [] : causes.length > 0 ? causes : field('Cause', unexplained)),
    ...field('Not tested', describeNodes(nodes, 'not-tested')),
    ...field('Blocked', describeNodes(nodes, 'blocked')),
    gap,
    ...field('Tested', [
      `context ${context}${nodeSelector === null ? '' : `, only the nodes that match ${nodeSelector}`}, at ${time.replace(/\.\d+Z$/, 'Z')}`,
    ]),
    ...field('Left out', verification.leftOut),
    ...(listsAttempts ? [attemptTable(verification)] : []),
  ]
}

function headlineOf({ result, nodes }: Verification): Block {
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

/** One line for all nodes with the same directions, families and reason. */
function describeNodes(nodes: readonly NodeResult[], result: NodeResult['result']): readonly string[] {
  const parts = nodes.flatMap(({ node, tests }) => {
    const own = tests.filter((test) => test.result === result)
    return [...groupBy(own, (test) => ('reason' in test ? `, because ${test.reason}` : ''))].map(([reason, same]) => ({
      node,
      text: describeScope(same) + reason,
    }))
  })
  return [...groupBy(parts, ({ text }) => text)].map(
    ([text, same]) => `${joinWithLimit(same.map(({ node }) => node))}: ${text}`,
  )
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

function attemptTable({ nodes, namespace }: Verification): Block {
  const printEnd = (end: NodeResult['tests'][number]['client']): string =>
    end === null ? '-' : `${namespace}/${end.pod} on ${end.node}`
  const rows = nodes.flatMap(({ node, tests }) =>
    tests.map(({ direction, family, result, client, server }) => [
      ...[node, direction, family ?? '-', result.replace('-', ' ')],
      ...[printEnd(client), printEnd(server)],
    ]),
  )
  return { kind: 'table', columns: ['Node', 'Direction', 'Family', 'Result', 'Client', 'Server'], rows }
}
