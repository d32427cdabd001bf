/** The routes of the cluster's review in the browser. Each request carries all decisions. */

import Type from 'typebox'
import { Failure } from '#base/failure'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { fromRequested } from '#query/inbox/requested-decision'
import {
  AccessRecord,
  ChangePreviewRecord,
  ClusterReviewRequest,
  changeParameters,
  ReviewFilesRecord,
  ReviewScreenRecord,
  WrittenFiles,
} from '#wire/cluster-review-record'
import { parseTimeOrAge } from '#wire/flow-query'
import { Problem } from '#wire/problem'
import { enumSchema } from '#wire/schema-parts'
import type { App } from '../app'
import { type Clock, systemClock } from '../clock'
import { readAccessConfig, rejectInvalidTime, strictQuerySchema } from '../routes/v1-parameters'
import type { DeskRequest, ReviewDesk } from './review-desk'

const path = '/api/v1/cluster-review'
const maxBodyBytes = 8 * 1024 * 1024

export function reviewBodyLimit(app: App): number {
  return Math.min(maxBodyBytes, app.initialConfig.bodyLimit ?? maxBodyBytes)
}

export function addClusterReviewRoutes(app: App, desk: ReviewDesk, clock: Clock = systemClock): void {
  const bodyLimit = reviewBodyLimit(app)
  const options = { config: readAccessConfig, bodyLimit }
  const common = { tags: ['ui'], body: ClusterReviewRequest }
  const problems = { 400: Problem, 404: Problem }
  const screen = {
    ...common,
    summary: 'Review all namespaces with these decisions, or name the decision that is refused',
    response: { 200: ReviewScreenRecord, ...problems },
  }
  app.post(path, { ...options, schema: screen }, ({ body }) => desk.screen(deskRequestOf(body)) as Promise<never>)
  const files = {
    ...common,
    summary: 'List the files that these decisions change, with the text for a pull request',
    response: { 200: ReviewFilesRecord, ...problems },
  }
  app.post(
    `${path}/files`,
    { ...options, schema: files },
    ({ body }) => desk.files(deskRequestOf(body)) as Promise<never>,
  )
  const access = {
    ...common,
    summary: 'List who can reach a workload, and what it can reach',
    querystring: strictQuerySchema({
      workload: Type.String({ maxLength: 1000, description: 'NAMESPACE/NAME or NAMESPACE/KIND/NAME' }),
      hops: enumSchema(['1', '2'], 'The length of the longest path'),
      under: enumSchema(['applied', 'files'], 'The applied policies, or the files after the decisions'),
      since: Type.Optional(
        Type.String({ description: 'Earlier traffic does not count as use. A time, or an age such as -15m.' }),
      ),
      until: Type.Optional(Type.String({ description: 'Later traffic does not count as use' })),
    }),
    response: { 200: AccessRecord, ...problems },
  }
  app.post(`${path}/access`, { ...options, schema: access }, ({ body, query }, reply) => {
    const [since, until] = [query.since, query.until].map((text) =>
      text === undefined ? undefined : parseTimeOrAge(text, clock.now()),
    )
    if (query.since !== undefined && since === undefined) return rejectInvalidTime(reply, 'since') as never
    if (query.until !== undefined && until === undefined) return rejectInvalidTime(reply, 'until') as never
    return desk.access(deskRequestOf(body), {
      ...query,
      since,
      until,
      hops: query.hops === '2' ? 2 : 1,
    }) as Promise<never>
  })
  const preview = {
    ...common,
    summary: 'Say what the last round of decisions changes beside one connection, and whether traffic has used it',
    querystring: strictQuerySchema(changeParameters),
    response: { 200: ChangePreviewRecord, ...problems },
  }
  app.post(`${path}/preview`, { ...options, schema: preview }, ({ body, query }) => {
    const pattern = parsePattern(query.pattern, 'The connection')
    return desk.preview(deskRequestOf(body), { action: query.action, pattern }) as Promise<never>
  })
  const writing = {
    ...common,
    summary: 'Write the files that these decisions change. Only portolan policy review --web and the demo can.',
    response: { 200: WrittenFiles, ...problems },
  }
  app.post(`${path}/write`, { config: { access: 'admin' }, bodyLimit, schema: writing }, async ({ body }) => {
    if (desk.write === undefined)
      throw new Failure('usage.not-found', 'This server has no checkout. Run the commands of these decisions in yours.')
    return { written: [...(await desk.write(deskRequestOf(body)))] }
  })
}

function deskRequestOf(body: ClusterReviewRequest): DeskRequest {
  return { ...body, rounds: body.rounds.map((round) => round.map(fromRequested)) }
}
