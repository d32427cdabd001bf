/** Findings about the current objects, and the status of TrafficPolicy bindings. */
import { setImmediate as yieldToRequests } from 'node:timers/promises'
import type { Finding } from '#base/finding'
import { type Context, memoizePerContext } from '#context/context'
import type { TrafficPolicyBinding } from '#model/traffic-policy/traffic-policy'
import { queryCheck } from '#query/check'
import { ChecksRecord } from '#wire/analysis-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { readAccessConfig } from '../routes/v1-parameters'
import { requireObjects, type UiBackend } from './ui-backend'

export function addChecksRoute(app: App, backend: UiBackend): void {
  const findingsOf = memoizePerContext(collectFindings)
  const schema = {
    tags: ['ui'],
    summary: 'List findings and TrafficPolicy bindings',
    response: { 200: ChecksRecord, 404: Problem },
  }
  app.get('/api/v1/checks', { config: readAccessConfig, schema }, async () => {
    const { context } = requireObjects(backend)
    return {
      findings: await findingsOf(context),
      bindings: [...context.cluster.trafficPolicyBindings.values()].map(describeBinding),
    }
  })
}

async function collectFindings(context: Context): Promise<Finding[]> {
  const steps = queryCheck({ context })
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return [...step.value.findings]
    await yieldToRequests()
  }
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
