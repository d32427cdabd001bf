/** Chooses the entry node and the backend for which `path` shows a call to an address that a node translates. */
import type { Context } from '#diagnosis/context/context'
import { describeFailingEntries, traceEntrance } from '#diagnosis/context/entrances/trace-entrance'
import { statusOf } from '#diagnosis/context/report'
import { behindEntrance, placeOfSource } from '#network/policy/evaluate/entrance'
import type { PacketPath, PathQuery } from '#objects/model/path'

/** Returns the usual path, unless it works and another one does not. */
export function followWorstEntry(
  context: Context,
  question: PathQuery,
  walk: (question: PathQuery) => PacketPath,
): PacketPath {
  const usual = walk(question)
  const { source, destination, port, protocol } = question
  const behind = behindEntrance(context.cluster, { ip: destination.ip, port }, protocol, placeOfSource(source))
  if (behind.length === 0) return usual
  const traces = traceEntrance(context, question, walk)
  const statusOfPath = ({ request }: PacketPath): string => statusOf([request.verdict])
  const paths = [usual, ...traces.map(({ path }) => path)]
  const failed = paths.find((path) => statusOfPath(path) === 'failed')
  if (failed === undefined) return paths.find((path) => statusOfPath(path) === 'unknown') ?? usual
  const sentence = describeFailingEntries(
    context,
    traces.map(({ question: { entryNode }, path }) => ({ entryNode, hasFailed: statusOfPath(path) !== 'ok' })),
  )
  if (sentence === undefined) return failed
  const { kind, because } = failed.request.verdict
  const verdict = { kind, because: [...because, { code: 'path.entry-nodes', sentence }] as const }
  return { ...failed, request: { ...failed.request, verdict } }
}
