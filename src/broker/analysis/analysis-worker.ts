/** The entry point of the thread that analyzes the cluster objects, apart from ingest. */

import { parentPort } from 'node:worker_threads'
import { Failure } from '#base/failure'
import { invariant } from '#base/invariant'
import type { Context } from '#diagnosis/context/context'
import { messageWithoutFlags, QueryError } from '#diagnosis/context/query-error'
import { withNodeEvidence } from '#diagnosis/node/node-state'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { openSnapshot } from '#sources/snapshot-codec'
import { isolateFailures, type Runner } from './isolate-failures'
import type { Evidence, FromWorker, ToWorker } from './messages'
import { runTask, tasks } from './tasks'

let known = new Map<number, RawObject>()
let current: Runner | undefined

parentPort?.on('message', (message: ToWorker) => {
  if (message.kind === 'objects') for (const [number, object] of message.objects) known.set(number, object)
  else if (message.kind === 'snapshot') takeSnapshot(message)
  else void answer(message)
})

function takeSnapshot({ numbers, ...rest }: Extract<ToWorker, { kind: 'snapshot' }>): void {
  const [all, used] = [known, new Set(numbers)]
  const objects = numbers.flatMap((number) => all.get(number) ?? [])
  known = new Map([...all].filter(([number]) => used.has(number)))
  // The declared map needs every rule and every verdict.
  current = isolateFailures({ ...rest, objects }, (input) => tasks.check(input).then(() => tasks.declaredMap(input)))
}

async function answer({ id, name, args, evidence }: Extract<ToWorker, { kind: 'task' }>): Promise<void> {
  const reply = (message: FromWorker): void => parentPort?.postMessage(message)
  try {
    invariant(current !== undefined, 'the objects precede the first task')
    reply({
      id,
      result: await current((input) =>
        runTask(name, { ...input, context: withEvidence(input.objects, evidence) }, args),
      ),
    })
  } catch (error) {
    if (!(error instanceof Failure)) reply({ id, error })
    else
      reply({
        id,
        failure: { code: error.code, message: messageWithoutFlags(error), isOfQuery: error instanceof QueryError },
      })
  }
}

function withEvidence(objects: Context, evidence: Evidence | undefined): Context {
  if (evidence?.nodes === undefined) return evidence === undefined ? objects : { ...objects, ...evidence.fields }
  const { packed, ...nodes } = evidence.nodes
  const readers = [...packed].flatMap(([node, bytes]) => {
    const reader = openSnapshot(node, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength))
    return typeof reader === 'string' ? [] : [[node, reader] as const]
  })
  return withNodeEvidence({ ...objects, ...evidence.fields }, { ...nodes, snapshots: new Map(readers) })
}
