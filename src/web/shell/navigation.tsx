/** The tabs, and the switch between the views of the current one. */
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { groupBy } from '#base/group-by'
import { useProblems } from '../api/use-checks'
import { type UrlState, useUrl } from './use-url'
import { tabIcons, type View } from './views'

export function Navigation({ views, current }: { readonly views: readonly View[]; readonly current: View }): ReactNode {
  const url = useUrl()
  const problems = useProblems()
  const siblings = views.filter(({ tab, isDetail }) => tab === current.tab && !isDetail)
  return (
    <>
      <nav aria-label="Tabs">
        {[...groupBy(views, ({ tab }) => tab)].map(([tab, [first]]) => {
          const Icon = tabIcons[tab]
          return (
            <Link key={tab} href={hrefOf(first, url)} aria-current={tab === current.tab ? 'true' : undefined}>
              <Icon /> {tab}
              {tab === 'Problems' && problems.length > 0 && (
                <span className={`badge ${problems.some(({ severity }) => severity === 'error') ? 'bad' : 'warn'}`}>
                  {problems.length}
                  <span className="visually-hidden"> {problems.length === 1 ? 'problem' : 'problems'}</span>
                </span>
              )}
            </Link>
          )
        })}
      </nav>
      {siblings.length > 1 && (
        <nav className="segments" aria-label={`Views of ${current.tab}`}>
          {siblings.map((view) => (
            <Link key={view.path} href={hrefOf(view, url)} aria-current={view === current ? 'page' : undefined}>
              {view.title}
            </Link>
          ))}
        </nav>
      )}
    </>
  )
}

/** The views of Traffic share the filters and the period. The workload or the namespace that the map shows becomes a filter. */
function hrefOf({ path, tab }: View, { link, filters, params }: UrlState): string {
  if (tab !== 'Traffic') return path === '/' ? path : link(path)
  if (path === '/map') return link(path, filters)
  const workload = [params.get('select'), params.get('focus')].find((id) =>
    /^[\w-]+\/(?!Pod\/)\w+\/[\w.-]+$/.test(id ?? ''),
  )
  return link(path, { namespace: params.get('in'), ...filters, ...(workload && { workload }) })
}
