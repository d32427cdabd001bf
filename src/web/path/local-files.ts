/** Runs path queries on the user's own files in a web worker. The files never leave the browser. */
import type { PathRequest } from '#query/map/describe-path'
import type { PathRecord } from '#wire/analysis-record'
import type { TargetList } from '#wire/map-record'

export type LocalRequest = { readonly files: readonly File[]; readonly request: PathRequest | undefined }
export type LocalResult = { readonly targets: TargetList; readonly path?: PathRecord; readonly error?: string }

/** Each query has its own worker, so a newer query can cancel a slow one. */
export function analyzeFiles(message: LocalRequest, signal: AbortSignal): Promise<LocalResult> {
  const worker = new Worker(new URL('./path-worker.ts', import.meta.url), { type: 'module' })
  return new Promise<LocalResult>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason))
    worker.onmessage = ({ data }) => resolve(data)
    worker.onerror = () => reject(new Error('The analysis worker failed to start. Reload the page.'))
    worker.postMessage(message)
  }).finally(() => worker.terminate())
}
