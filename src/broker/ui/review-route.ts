/** `policy review` of one namespace. The files come with the request and leave with the response, so nothing is stored. */
import Type from 'typebox'
import { compareText } from '#base/text'
import { microsPerSecond } from '#flows/instant'
import { deletedFile } from '#policies/files/policy-manifest'
import { Problem } from '#wire/problem'
import { NamespaceReview, NamespaceReviewRequest } from '#wire/review-record'
import { patternOf } from '#wire/text-patterns'
import type { App } from '../app'
import { packFiles } from '../review/pack-files'
import { readAccessConfig, readFlowFilter, strictQuerySchema } from '../routes/v1-parameters'
import type { UiBackend } from './ui-backend'
import { readRecordedFlows, withCallsElsewhere } from './workload-flows'

const maxBodyBytes = 2 * 1024 * 1024
const defaultWindowMicros = 14 * 86_400 * microsPerSecond

const schema = {
  tags: ['ui'],
  summary: "Compare a namespace's policy files with its traffic, and apply decisions to them",
  querystring: strictQuerySchema({
    namespace: Type.String({ pattern: patternOf('namespace') }),
    since: Type.Optional(Type.String({ description: 'Older connections count only for scheduled jobs' })),
  }),
  body: NamespaceReviewRequest,
  response: { 200: NamespaceReview, 400: Problem, 404: Problem },
}

export function addReviewRoute(app: App, backend: UiBackend): void {
  const { broker } = backend
  const bodyLimit = Math.min(maxBodyBytes, app.initialConfig.bodyLimit ?? maxBodyBytes)
  app.post('/api/v1/policy-review', { config: readAccessConfig, bodyLimit, schema }, async ({ query, body }, reply) => {
    const filter = broker === undefined ? { terms: [] } : readFlowFilter(query, broker, reply)
    if (filter === undefined) return reply
    const { namespace } = query
    const { since, ...allTime } = filter
    const own =
      broker === undefined
        ? { flows: [], directory: await backend.directory() }
        : await readRecordedFlows(backend, namespace, allTime, since ?? broker.clock.now() - defaultWindowMicros)
    const recorded = broker === undefined ? own : await withCallsElsewhere(broker, namespace, own)
    const directory = body.directory ?? 'policies'
    const given = new Map(body.files.map(({ path, text }) => [path, text]))
    const request = {
      ...body,
      namespace,
      directory,
      files: given,
      since,
      now: filter.until === undefined ? broker?.clock.now() : undefined,
    }
    const { result, findings, changed } = await backend.analyze(backend.current(), 'namespaceReview', recorded, request)
    const files = [...new Map([...given, ...changed])]
      .filter(([path]) => changed.get(path) !== deletedFile)
      .map(([path, text]) => ({ path, text }))
      .sort((a, b) => compareText(a.path, b.path))
    const archive = await packFiles(files.map(({ path, text }) => ({ path: `${directory}/${path}`, text })))
    return { ...result, findings: [...findings, ...result.findings], files, archive } as unknown as NamespaceReview
  })
}
