/** The routes with which the tabs of a checkout and of a recording share their session. The chart's broker has none of them. */

import { ChangedSession, SavedAnswerList } from '#wire/review-session-record'
import type { App } from '../app'
import type { Scope } from '../auth/tokens'
import { reviewBodyLimit } from './review-routes'
import type { SessionKeeper } from './session-keeper'

const path = '/api/v1/cluster-review/session'

export function addSessionRoutes(app: App, keeper: SessionKeeper, access: Scope): void {
  const options = { config: { access }, bodyLimit: reviewBodyLimit(app) }
  app.post(`${path}/read`, options, () => keeper.read())
  app.post(`${path}/change`, { ...options, schema: { body: ChangedSession } }, ({ body }) => keeper.change(body))
}

/** Only a checkout continues the answers of earlier reviews. */
export function addResumeRoutes(app: App, keeper: SessionKeeper): void {
  const options = { config: { access: 'admin' }, bodyLimit: reviewBodyLimit(app) } as const
  const withAnswers = { ...options, schema: { body: SavedAnswerList } }
  app.post(`${path}/list`, options, () => keeper.list())
  app.post(`${path}/resume`, options, () => keeper.resume())
  app.post(`${path}/discard`, withAnswers, ({ body }) => keeper.discard(body.answers))
  app.post(`${path}/adopt`, withAnswers, ({ body }) => keeper.adopt(body.answers))
}
