/** The entry point `portolan/repository`. Unlike the main one, it reads files and runs helm and kubectl. */
import { runWithProgress } from '#base/progress-generator'
import type { CheckRequest, CheckResult } from '#checks/check-cluster'
import { queryCheck } from '#query/check'
import { sourceFindings } from '../findings'
import { readTree } from './read-tree'

/** `base` is an older tree, and `charts` a directory of chart archives. */
export type RepositoryRequest = CheckRequest & { readonly base?: string; readonly charts?: string }

export async function checkRepository(path: string, request: RepositoryRequest = {}): Promise<CheckResult> {
  const { namespace, charts } = request
  const options = { reading: { say: (): void => undefined, namespace }, query: { namespace }, charts }
  const base = request.base === undefined ? undefined : await readTree(request.base, options)
  const input = { tree: await readTree(path, options), base }
  return runWithProgress(queryCheck(input, { ...request, inputCodes: Object.keys(sourceFindings) }))
}
