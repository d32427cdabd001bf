/** The line `namespace *`, which closes every other namespace, and the lines `exempt NAME`, which it leaves out. */

import { badRequest } from '#diagnosis/context/query-error'
import { type ClusterDefaultApi, clusterDefaultApis } from '#objects/model/cluster-default'
import { isValidNamespace } from '#policies/record/select-pods'
import type { Statement } from '#policies/store/line-fields'
import { choiceOf, parseFieldsOf, printWithFields, splitAtFields } from '#policies/store/line-fields'

export const everyNamespace = '*'

/** A typed line has no `api` until a compile has read the cluster. */
export type DefaultLine = { readonly api: ClusterDefaultApi | undefined }

export type Exemption = {
  readonly namespace: string
  readonly date?: string | undefined
  readonly reason?: string | undefined
}

/** The exemptions have no effect without `line`. They stay, so that a person can turn the default on again. */
export type ClusterDefaultLines = { readonly line: DefaultLine | undefined; readonly exemptions: readonly Exemption[] }

export function isDefaultLine({ verb, rest }: Pick<Statement, 'verb' | 'rest'>): boolean {
  return verb === 'namespace' && /^["']?\*["']?$/.test(splitAtFields(rest)[0])
}

/** `text` follows the verb. */
export function parseDefaultLine(text: string, place: string): { readonly line: DefaultLine; readonly remark: string } {
  const { values, remark } = parseFieldsOf(splitAtFields(text)[1], ['api'], place)
  return { line: { api: choiceOf(values, 'api', clusterDefaultApis, place) }, remark }
}

export function parseExemption(text: string, place: string): { readonly line: Exemption; readonly remark: string } {
  const [namespace, rest] = splitAtFields(text)
  if (!isValidNamespace(namespace))
    throw badRequest(`${place}: expected the name of one namespace, as in "exempt kube-system"`)
  const { values, remark } = parseFieldsOf(rest, ['date', 'reason'], place)
  return { line: { namespace, date: values.get('date'), reason: values.get('reason') }, remark }
}

export function printClusterDefaultLines({ line, exemptions }: ClusterDefaultLines): readonly string[] {
  const printed = exemptions.map(({ namespace, date, reason }) =>
    printWithFields(`exempt ${namespace}`, { date, reason }),
  )
  return [
    ...(line === undefined ? [] : [printWithFields(`namespace ${everyNamespace}`, { api: line.api })]),
    ...new Set(printed.sort()),
  ]
}
