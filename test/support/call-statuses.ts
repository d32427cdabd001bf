/** The status that each diagnosing command gives one call. `check` has one only for the setting of `store/till`. */
import { runWithProgress } from '#base/progress-generator'
import { checkCluster } from '#diagnosis/checks/check-cluster'
import { queryPath } from '#diagnosis/path/path'
import { parseInputs } from '#query/analyze'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { queryEvaluate } from '#query/policy/evaluate'

export function statusesOf(objects: readonly object[], source: string, to: string): Readonly<Record<string, string>> {
  const text = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects })
  const context = parseInputs({ manifests: [{ name: 'cluster.json', text }] })
  const { status } = answerQuestion(context, parseQuestion(context, { source, to })).answer
  const statuses = {
    path: queryPath(context, { source, to }).status,
    eval: queryEvaluate(context, { source, to }).status,
    explain: status === 'warning' ? 'ok' : status,
  }
  if (source !== 'store/till') return statuses
  // `check` also reports the faults of other clients, so only what it says about the setting counts.
  const { findings, notChecked = [] } = runWithProgress(checkCluster(context))
  const isFailed = findings
    .flatMap((problem) => [problem, ...problem.related])
    .some(({ path, severity }) => path === 'STOCK_URL' && severity === 'error')
  const isOpen = notChecked.some((line) => line.startsWith('whether policies let Deployment store/till'))
  // For an external address, it names the denial, and leaves open whether the program uses the setting.
  const isDenied = notChecked.some((line) => /^whether Deployment store\/till needs .* no rule allows/.test(line))
  return { ...statuses, check: isFailed || isDenied ? 'failed' : isOpen ? 'unknown' : 'ok' }
}
