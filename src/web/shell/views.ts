/** The four tabs, and the views of each. */
import { Gauge, Inbox, Siren, Waypoints } from 'lucide-react'
import { type ComponentType, lazy } from 'react'
import type { ServerRecord } from '#wire/map-record'
import { MapView } from '../map/map-view'
import { hasOverview } from './view-path'

const OverviewView = lazy(async () => ({ default: (await import('../overview/overview-view')).OverviewView }))
const ReviewView = lazy(async () => ({ default: (await import('../review/review-view')).ReviewView }))
const WaitingView = lazy(async () => ({ default: (await import('../review/waiting-view')).WaitingView }))
const AccessView = lazy(async () => ({ default: (await import('../access/access-view')).AccessView }))
const FlowsView = lazy(async () => ({ default: (await import('../flows/flows-view')).FlowsView }))
const PolicyView = lazy(async () => ({ default: (await import('../policy/policy-view')).PolicyView }))
const PathView = lazy(async () => ({ default: (await import('../path/path-view')).PathView }))
const OwnProblems = lazy(async () => ({ default: (await import('../health/own-problems')).OwnProblems }))

export const tabIcons = { Overview: Gauge, Review: Inbox, Traffic: Waypoints, Problems: Siren } as const

export type View = {
  readonly path: string
  readonly tab: keyof typeof tabIcons
  readonly title: string
  readonly Page: ComponentType
  /** What the server must offer: the home page, a review or none, more than the review of a checkout, or the whole cluster's analysis. */
  readonly needs: 'overview' | 'review' | 'noReview' | 'traffic' | 'analysis' | 'nothing'
  /** Set if it opens only from another view. */
  readonly isDetail?: boolean
}

const views: readonly View[] = [
  { path: '/', tab: 'Overview', title: 'Overview', Page: OverviewView, needs: 'overview' },
  { path: '/review', tab: 'Review', title: 'Questions', Page: ReviewView, needs: 'review' },
  { path: '/waiting', tab: 'Review', title: 'Waiting', Page: WaitingView, needs: 'review' },
  // A token for some namespaces has no review, and this page says how to run one.
  { path: '/review', tab: 'Review', title: 'Review', Page: PolicyView, needs: 'noReview' },
  { path: '/map', tab: 'Traffic', title: 'Map', Page: MapView, needs: 'nothing' },
  { path: '/flows', tab: 'Traffic', title: 'Flows', Page: FlowsView, needs: 'traffic' },
  { path: '/access', tab: 'Traffic', title: 'Access', Page: AccessView, needs: 'review' },
  { path: '/policy', tab: 'Traffic', title: 'Policies', Page: PolicyView, needs: 'traffic', isDetail: true },
  // The path is not `/health`, because that is the broker's probe endpoint.
  { path: '/checks', tab: 'Problems', title: 'Problems', Page: PathView, needs: 'analysis' },
  { path: '/checks', tab: 'Problems', title: 'Problems', Page: OwnProblems, needs: 'noReview' },
  { path: '/path', tab: 'Problems', title: 'Explain', Page: PathView, needs: 'analysis', isDetail: true },
]

export function viewsOf(server: ServerRecord | undefined): readonly View[] {
  if (server === undefined) return []
  const offers = {
    overview: hasOverview(server),
    review: server.review !== undefined,
    noReview: server.review === undefined,
    traffic: server.review !== 'checkout',
    analysis: server.review === 'broker',
    nothing: true,
  }
  return views.filter(({ needs }) => offers[needs])
}
