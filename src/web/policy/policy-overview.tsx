/** The applied policies of a namespace or a workload, or of the cluster, with links to Review and to the builder. */

import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { withoutKind } from '#base/short-names'
import { useMayAnalyze, useServer, useTargets } from '../api/use-server'
import { Folded } from '../parts/folded'
import { Notice, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'
import { AppliedState } from './applied-state'
import { AuditList } from './audit-results'
import { usePolicies } from './current-policies'
import { OwnNamespaces } from './own-namespaces'
import { PolicyTable } from './policy-table'
import { useApplied } from './use-applied'

const maxWorkloads = 15

export function PolicyOverview(): ReactNode {
  const { params } = useUrl()
  const applied = useApplied()
  // A token for some namespaces may not read the cluster's policies, from which every draft starts.
  const isScoped = !useMayAnalyze()
  return (
    <div className="page stack">
      {applied.error && <Notice>The applied policies cannot be reviewed now. {applied.error.message}</Notice>}
      {applied.data && (isScoped || params.get('show') !== 'policies') && <AppliedState review={applied.data} />}
      {isScoped ? <OwnNamespaces /> : <Policies />}
    </div>
  )
}

function Policies(): ReactNode {
  const { link, params, range, update } = useUrl()
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  const [namespace, search] = [params.get('namespace'), params.get('find') ?? '']
  const policies = usePolicies(range)
  const matches = (text: string): boolean =>
    [text, withoutKind(text)].some((name) => name.toLowerCase().includes(search.trim().toLowerCase())) &&
    (namespace === null || ` ${text}`.includes(` ${namespace}/`))
  const workloads = useTargets().data?.workloads.filter(matches) ?? []
  return (
    <>
      <div className="row wrap">
        <h2>The applied policies{namespace !== null && ` of ${namespace}`}</h2>
        <span className="spacer" />
        <input
          type="search"
          aria-label="Search policies and workloads"
          placeholder="Search"
          defaultValue={search}
          onChange={(event) => update({ find: event.target.value || null }, { replace: true })}
        />
        {hasFlows && <RangeSelect />}
        <Link className="button primary" href={link('/review', { find: namespace })}>
          Change them in Review
        </Link>
      </div>
      {policies.data?.gaps.map((text) => (
        <Notice key={text}>{text}</Notice>
      ))}
      {hasFlows && <AuditList matches={matches} />}
      {hasObjects && (
        <QueryResultView query={policies}>
          {(list) => (
            <PolicyTable
              policies={list.policies.filter((one) => [one.name, ...one.workloads].some(matches))}
              hasFlows={hasFlows}
            />
          )}
        </QueryResultView>
      )}
      {workloads.length > 0 && <h2>Try out a policy for one workload</h2>}
      <Folded items={workloads} limit={maxWorkloads}>
        {(shown, more) => (
          <div className="tiles">
            {shown.map((target) => {
              const [home, kind, name] = target.split('/')
              return (
                <Link
                  key={target}
                  className="box item"
                  href={link('/policy', { target, declared: params.get('declared') })}
                >
                  <b>{name}</b>
                  <small>
                    {kind} in {home}
                  </small>
                </Link>
              )
            })}
            {more}
          </div>
        )}
      </Folded>
    </>
  )
}
