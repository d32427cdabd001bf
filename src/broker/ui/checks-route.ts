/** Findings about the current objects, and the status of TrafficPolicy bindings. */
import { setImmediate as yieldToRequests } from 'node:timers/promises'
import type { Finding } from '#base/finding'
import type { TrafficPolicyBinding } from '#model/traffic-policy'
import { type Context, perContext } from '#query/context'
import { queryLint } from '#query/policy/lint'
import { queryExplain } from '#query/service/explain'
import { ChecksRecord } from '#wire/analysis-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { v1Read } from '../v1-parts'
import { requireObjects, type UiBackend } from './ui-backend'

export function addChecksRoute(app: App, backend: UiBackend): void {
  const findingsOf = perContext(collectFindings)
  const schema = {
    tags: ['ui'],
    summary: 'List findings and TrafficPolicy bindings',
    response: { 200: ChecksRecord, 404: Problem },
  }
  app.get('/api/v1/checks', { config: v1Read, schema }, async () => {
    const { context } = requireObjects(backend)
    return {
      findings: await findingsOf(context),
      bindings: [...context.cluster.trafficPolicyBindings.values()].map(describeBinding),
    }
  })
}

async function collectFindings(context: Context): Promise<Finding[]> {
  const all = [...context.findings, ...queryLint(context).result]
  for (const service of context.cluster.services.keys()) {
    all.push(...queryExplain(context, { service }).result.findings)
    await yieldToRequests()
  }
  const distinct = new Map(
    all.map((finding) => [JSON.stringify([finding.code, finding.object, finding.path, finding.message]), finding]),
  )
  const rank = { error: 0, warning: 1, info: 2 }
  return [...distinct.values()].sort((a, b) => rank[a.severity] - rank[b.severity])
}

function describeBinding({
  meta: { namespace, name },
  status,
  generation,
}: TrafficPolicyBinding): ChecksRecord['bindings'][number] {
  const condition = (type: string): { status: string; message: string } => {
    const found = status?.conditions?.find((one) => one.type === type)
    if (found !== undefined && (found.observedGeneration ?? generation) >= generation)
      return { status: found.status, message: found.message }
    return { status: 'Unknown', message: 'The controller has not reported on this version of the binding.' }
  }
  return { namespace, name, installed: condition('Installed'), enforcing: condition('Enforcing') }
}
