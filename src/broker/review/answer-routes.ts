/** The routes with which the page of `policy review --web` saves and resumes its answers. A broker has none of them. */

import { AnswerChanges, ClusterReviewRequest } from '#wire/cluster-review-record'
import type { App } from '../app'
import type { AnswerKeeper } from './answer-keeper'

const path = '/api/v1/cluster-review/answers'

export function addAnswerRoutes(app: App, keeper: AnswerKeeper): void {
  const config = { access: 'admin' } as const
  app.post(`${path}/count`, { config }, () => ({ count: keeper.count() }))
  app.post(`${path}/discard`, { config }, () => ({ problem: keeper.discard() }))
  app.post(`${path}/change`, { config, schema: { body: AnswerChanges } }, ({ body }) => ({
    problem: keeper.change(body.added, body.removed),
  }))
  app.post(`${path}/adopt`, { config, schema: { body: AnswerChanges } }, ({ body }) => ({
    problem: keeper.adopt(body.added),
  }))
  app.post(`${path}/list`, { config, schema: { body: ClusterReviewRequest } }, ({ body }) => keeper.list(body))
  app.post(`${path}/resume`, { config, schema: { body: ClusterReviewRequest } }, ({ body }) => keeper.resume(body))
}
