/** The policy builder: generates a workload's policy and reviews edits. Neither route stores anything. */
import Type from 'typebox'
import { draftPolicy } from '#query/builder/draft-policy'
import { reviewPolicy } from '#query/builder/review-policy'
import { PolicyDraft, PolicyReview } from '#wire/analysis-record'
import { Problem } from '#wire/problem'
import { word } from '#wire/schema-parts'
import type { App } from '../app'
import type { Broker } from '../broker'
import { closedQuery, v1Read } from '../routes/v1-parameters'
import type { UiBackend } from './ui-backend'
import { workloadFlowReader } from './workload-flows'

const parameters = {
  target: Type.String({ pattern: '^[^/]+/[^/]+/[^/]+$', description: 'The workload, as NAMESPACE/KIND/NAME' }),
  since: Type.Optional(Type.String({ description: 'A time, or an age such as -7d. Defaults to -24h' })),
  until: Type.Optional(Type.String({ description: 'Defaults to now' })),
}

export function addBuilderRoutes(app: App, backend: UiBackend, broker: Broker): void {
  const readFlows = workloadFlowReader(backend, broker)
  const draft = {
    tags: ['ui'],
    summary: "Generate a policy from a workload's recorded flows",
    querystring: closedQuery({
      ...parameters,
      kind: word(['networkpolicy', 'ciliumnetworkpolicy'], 'The kind of policy'),
    }),
    response: { 200: PolicyDraft, 404: Problem },
  }
  app.get('/api/v1/builder/draft', { config: v1Read, schema: draft }, async ({ query }, reply) => {
    const recorded = await readFlows(query, reply, { isFresh: true })
    return recorded === undefined ? reply : draftPolicy({ ...backend.current(), ...recorded }, query.target, query.kind)
  })
  const review = {
    tags: ['ui'],
    summary: "Lint a policy and evaluate it against a workload's recorded flows",
    querystring: closedQuery(parameters),
    body: Type.Object({ yaml: Type.String({ maxLength: 1_500_000 }) }),
    response: { 200: PolicyReview },
  }
  app.post('/api/v1/builder/review', { config: v1Read, schema: review }, async ({ query, body }, reply) => {
    const recorded = await readFlows(query, reply, { isFresh: false })
    if (recorded === undefined) return reply
    const result = reviewPolicy(backend.current().context, recorded, body.yaml)
    const gaps = (recorded.captureGaps ?? []).filter(
      ({ object }) => `${object?.namespace}/${object?.kind}/${object?.name}` === query.target,
    )
    return { ...result, findings: [...gaps, ...result.findings] }
  })
}
