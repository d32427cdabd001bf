/** The routes with which the page of `policy review --web` saves and resumes its answers. The chart's broker has none of them. */

import { AnswerChanges, ClusterReviewRequest } from '#wire/cluster-review-record'
import type { App } from '../app'
import type { Scope } from '../auth/tokens'
import type { AnswerKeeper } from './answer-keeper'

const path = '/api/v1/cluster-review/answers'

export function addAnswerChangeRoute(app: App, store: Pick<AnswerKeeper, 'change'>, access: Scope): void {
  app.post(`${path}/change`, { config: { access }, schema: { body: AnswerChanges } }, ({ body }) => ({
    problem: store.change(body.added, body.removed),
  }))
}

export function addAnswerRoutes(app: App, keeper: AnswerKeeper): void {
  const config = { access: 'admin' } as const
  app.post(`${path}/count`, { config }, () => ({ count: keeper.count() }))
  app.post(`${path}/discard`, { config }, () => ({ problem: keeper.discard() }))
  addAnswerChangeRoute(app, keeper, config.access)
  app.post(`${path}/adopt`, { config, schema: { body: AnswerChanges } }, ({ body }) => ({
    problem: keeper.adopt(body.added),
  }))
  app.post(`${path}/list`, { config, schema: { body: ClusterReviewRequest } }, ({ body }) => keeper.list(body))
  app.post(`${path}/resume`, { config, schema: { body: ClusterReviewRequest } }, ({ body }) => keeper.resume(body))
}
