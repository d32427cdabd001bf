/** Adds to the explanation of a Service what `check` knows about its pods: why they are not ready, or refuse connections. */
import { buildExplainLayer, type ExplainFinding } from '#analysis/service/explanation'
import { summarizeLayers } from '#analysis/service/summarize'
import { runWithProgress } from '#base/progress-generator'
import { podRules } from '#checks/all-rules'
import { runRules } from '#checks/run-rules'
import type { Context } from '#context/context'
import type { Report } from '#context/report'
import type { ExplainResult } from '#diagnosis/service/explain'
import { keyOf } from '#model/meta'

export function withPodCauses(context: Context, report: Report<ExplainResult>): Report<ExplainResult> {
  const { service: key } = report.result
  const causes = runWithProgress(runRules({ context, namespace: key.split('/')[0], units: [] }, podRules))
    .filter(({ finding }) => finding.severity !== 'info')
    .filter(({ fault: { service, explains = [] } }) =>
      [service, ...explains.map((one) => (one.kind === 'no-backends' ? one.service : undefined))].some(
        (one) => one && keyOf(one) === key,
      ),
    )
    .map(
      ({ finding: { related, ...finding } }): ExplainFinding => ({
        ...finding,
        isRootCause: true,
        causeId: `pods of ${key}`,
      }),
    )
  if (causes.length === 0) return report
  const linked = (one: ExplainFinding): ExplainFinding =>
    one.code === 'explain.no-endpoints' || one.code === 'explain.pod-not-ready'
      ? { ...one, causeId: `pods of ${key}` }
      : one
  const layers = report.result.layers.map((layer) => {
    const findings = [...(layer.layer === 'pods' ? causes : []), ...layer.findings.map(linked)]
    return findings.length === 0 ? layer : buildExplainLayer(layer.layer, { ...layer, findings })
  })
  const isBroken = causes.some(({ severity }) => severity === 'error')
  const sentence = isBroken || report.status !== 'unknown' ? summarizeLayers({ key }, layers) : report.result.sentence
  const findings = layers.flatMap((layer) => layer.findings)
  return {
    ...report,
    status: isBroken ? 'failed' : report.status,
    result: { ...report.result, layers, findings, sentence },
  }
}
