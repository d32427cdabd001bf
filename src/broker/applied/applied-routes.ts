/** The routes for the review of the applied policies, and for its Events. */
import { errorMessageOf, Failure } from '#base/failure'
import { type Instant, microsPerSecond } from '#flows/instant'
import { restrictReview } from '#query/applied/restrict-review'
import { AppliedReview, EventWriterReport, EventWriterState, WantedEvents } from '#wire/applied-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import type { Clock } from '../clock'
import { readAccessConfig } from '../routes/v1-parameters'
import type { AppliedFollower, AppliedResult } from './follow-applied'

const tags = ['v1']
const writerSilentMicros = 300 * microsPerSecond

const schemas = {
  review: {
    tags,
    summary: 'Review the applied policies: enforced namespaces, blocked connections and trials',
    response: { 200: AppliedReview, 404: Problem },
  },
  wantedEvents: {
    tags,
    summary: 'Report whether the controller can write Events, and get those that it should write',
    body: EventWriterReport,
    response: { 200: WantedEvents, 404: Problem },
  },
  writerState: { tags, summary: 'Show whether the controller writes Events', response: { 200: EventWriterState } },
}

/** `applied` is undefined for a broker without cluster objects. */
export function addAppliedRoutes(app: App, applied: AppliedFollower | undefined, clock: Clock): void {
  let writer: { readonly time: Instant; readonly problem?: string } | undefined

  async function read(): Promise<AppliedResult> {
    if (applied !== undefined) return applied.read()
    throw new Failure('usage.not-found', 'This broker has no cluster objects. Start it with --watch-cluster or --from.')
  }

  app.addHook('onClose', async () => applied?.close())
  app.get('/api/v1/applied-review', { config: readAccessConfig, schema: schemas.review }, async ({ caller }) =>
    restrictReview((await read()).review, caller?.namespaces),
  )
  app.post(
    '/api/v1/policy-events',
    { config: { access: 'ingest' }, schema: schemas.wantedEvents },
    async ({ body }) => {
      writer = { ...body, time: clock.now() }
      try {
        return { items: (await read()).events }
      } catch (error) {
        const problem = error instanceof Failure ? errorMessageOf(error) : "the review failed; see the broker's log"
        writer = { time: clock.now(), problem }
        throw error
      }
    },
  )
  app.get('/api/v1/policy-events', { config: readAccessConfig, schema: schemas.writerState }, async () => {
    if (writer === undefined || clock.now() - writer.time > writerSilentMicros) return { isOn: false }
    return { isOn: true, ...(writer.problem !== undefined && { problem: writer.problem }) }
  })
}
