/** The page frame: navigation, server status and the current view. */

import { type ReactNode, Suspense } from 'react'
import { Link, Redirect, useLocation } from 'wouter'
import { printDuration } from '#base/print-duration'
import { hasToken, isUnauthorized } from '../api/client'
import { useServer } from '../api/use-server'
import { ErrorState, Loading, Notice } from '../parts/states'
import { CrashBoundary } from './crash-boundary'
import { Navigation } from './navigation'
import { SignIn } from './sign-in'
import { SignOut } from './sign-out'
import { ThemeButton } from './theme-button'
import { useUrl } from './use-url'
import { viewPathOf } from './view-path'
import { viewsOf } from './views'

export function App(): ReactNode {
  const server = useServer()
  const [location] = useLocation()
  const { params } = useUrl()
  const offered = viewsOf(server.data)
  const wanted = server.data ? viewPathOf(location, params.toString(), server.data) : location
  const current = offered.find(({ path }) => path === wanted) ?? offered[0]
  const age = server.data?.newestFlowAgeSeconds
  const gaps = server.data?.captureGaps ?? []
  if (isUnauthorized(server.error)) return <SignIn />
  if (location === '/' && wanted === '/map') return <Redirect href={`/map${window.location.search}`} replace />
  return (
    <>
      <title>{current ? `${current.title} · Portolan` : 'Portolan'}</title>
      <header className="top">
        <Link href="/" className="brand">
          Portolan
        </Link>
        {current && <Navigation views={offered} current={current} />}
        <span className="spacer" />
        {server.data?.hasFlows && server.data.review !== 'checkout' && (server.error || age !== undefined) && (
          <span
            className={`badge ${server.error ? 'bad' : age == null || age > 120 || gaps.length > 0 ? 'warn' : 'good not-narrow'}`}
          >
            {server.error
              ? 'Broker unreachable'
              : age == null
                ? 'No recent flows'
                : `Newest flow ${printDuration(age * 1000)} ago`}
          </span>
        )}
        {server.data?.isSample ? (
          <span className="badge warn">Sample data</span>
        ) : (
          <span className="muted clip">{server.data?.source}</span>
        )}
        <ThemeButton />
        {hasToken() && server.data?.review !== 'checkout' && <SignOut />}
      </header>
      <main>
        <h1 className="visually-hidden">{current?.title ?? 'Portolan'}</h1>
        {server.data?.warning && <Notice>{server.data.warning}</Notice>}
        {gaps.length > 0 && wanted !== '/path' && <Notice>Flows may be missing. {gaps.join(' ')}</Notice>}
        {current ? (
          // Problems keeps the pasted text when it becomes Explain.
          <CrashBoundary key={current.tab === 'Problems' ? current.tab : current.path}>
            <Suspense fallback={<Loading />}>
              <current.Page />
            </Suspense>
          </CrashBoundary>
        ) : server.error ? (
          <ErrorState error={server.error} retry={server.refetch} />
        ) : (
          <Loading />
        )}
      </main>
    </>
  )
}
