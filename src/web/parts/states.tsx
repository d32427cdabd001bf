/** Loading, empty, partial and error states. */
import type { UseQueryResult } from '@tanstack/react-query'
import { CircleAlert, Compass, Info, LoaderCircle, TriangleAlert } from 'lucide-react'
import type { ReactNode } from 'react'

/** `children` say what the server is doing, if that can take long. */
export function Loading({ children = 'Loading…' }: { readonly children?: ReactNode }): ReactNode {
  return (
    <div className="state" role="status">
      <LoaderCircle className="spin" /> {children}
    </div>
  )
}

export function EmptyState({ title, children }: { readonly title: string; readonly children: ReactNode }): ReactNode {
  return (
    <div className="state">
      <Compass />
      <h2>{title}</h2>
      <p>{children}</p>
    </div>
  )
}

export function ErrorState({ error, retry }: { readonly error: Error; readonly retry: () => unknown }): ReactNode {
  return (
    <div className="state" role="alert">
      <CircleAlert />
      <h2>The request failed</h2>
      <p>{error.message}</p>
      <button type="button" className="button" onClick={() => retry()}>
        Try again
      </button>
    </div>
  )
}

export function Notice({
  tone = 'warn',
  children,
}: {
  readonly tone?: 'info' | 'warn' | 'bad'
  readonly children: ReactNode
}): ReactNode {
  return (
    <div className={`notice ${tone}`} role="status">
      {tone === 'info' ? <Info /> : <TriangleAlert />}
      <div>{children}</div>
    </div>
  )
}

type LoadedProps<Value> = {
  readonly query: UseQueryResult<Value>
  readonly doing?: string
  readonly children: (value: Value) => ReactNode
}

/** A failed refresh keeps the last result on screen and marks it as outdated. */
export function QueryResultView<Value>({ query, doing, children }: LoadedProps<Value>): ReactNode {
  if (query.data === undefined)
    return query.error ? <ErrorState error={query.error} retry={query.refetch} /> : <Loading>{doing}</Loading>
  return (
    <>
      {query.error && <Notice>Showing the last result. {query.error.message}</Notice>}
      {children(query.data)}
    </>
  )
}

export function NoFlows(): ReactNode {
  return (
    <EmptyState title="This view needs recorded flows">
      <code>portolan ui</code> reads only cluster objects. Install the broker and agents to record flows, or run{' '}
      <code>portolan demo</code> to try this view with sample data.
    </EmptyState>
  )
}
