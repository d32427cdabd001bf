/** The first page of the policy builder: the state of the applied policies, workloads, coverage by namespace, and the current policies. */
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { isForbidden } from '../api/client'
import { useServer, useTargets } from '../api/use-server'
import { SegmentedControl } from '../parts/controls'
import { Notice, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'
import { AppliedState } from './applied-state'
import { Coverage, OwnNamespaces } from './coverage'
import { usePolicies } from './current-policies'
import { PolicyTable } from './policy-table'
import { useApplied } from './use-applied'
import { DeclaredCheckbox } from './use-declared'

const maxChoices = 15

export function PolicyOverview(): ReactNode {
  const { params } = useUrl()
  const applied = useApplied()
  // A token for some namespaces may not read the cluster's policies, from which every draft starts.
  const isScoped = isForbidden(usePolicies({}).error)
  return (
    <div className="page stack">
      {applied.error && <Notice>The applied policies cannot be reviewed now. {applied.error.message}</Notice>}
      {applied.data && (isScoped || params.get('show') !== 'policies') && <AppliedState review={applied.data} />}
      {isScoped ? <OwnNamespaces /> : <Choices />}
    </div>
  )
}

function Choices(): ReactNode {
  const { link, params, range, update } = useUrl()
  const { hasFlows = false, hasObjects = false } = useServer().data ?? {}
  const [search, setSearch] = useState(params.get('find') ?? '')
  const tab = hasObjects && params.get('show') === 'policies' ? 'policies' : 'workloads'
  const policies = usePolicies(tab === 'policies' ? range : {})
  const matches = (text: string): boolean => text.toLowerCase().includes(search.trim().toLowerCase())
  const isolated = new Set(
    policies.data?.workloads
      .filter(({ ingress, egress }) => ingress.isIsolated || egress.isIsolated)
      .map(({ id }) => id),
  )
  const targets = useTargets()
  return (
    <>
      <div>
        <h2>{tab === 'policies' ? 'Current policies' : 'Choose a namespace or a workload'}</h2>
        <p className="muted">
          {tab === 'policies'
            ? 'Each policy is listed with its rules and the workloads that it selects.'
            : hasFlows
              ? 'Portolan writes policies from the recorded traffic.'
              : 'Portolan writes policies from the addresses in settings, routes and load balancers.'}{' '}
          Nothing is written to your cluster.
        </p>
      </div>
      <div className="row wrap">
        <SegmentedControl
          label="List"
          value={tab}
          onChange={(show) => update({ show })}
          options={[
            { value: 'workloads', label: 'Write policies' },
            { value: 'policies', label: hasFlows ? 'Policies and unused rules' : 'Policies', disabled: !hasObjects },
          ]}
        />
        <input
          type="search"
          size={32}
          aria-label="Search workloads"
          placeholder="Search"
          value={search}
          onChange={(event) => setSearch(event.target.value)}
        />
        <span className="spacer" />
        {hasFlows && tab === 'workloads' && <DeclaredCheckbox />}
        {hasFlows && <RangeSelect />}
      </div>
      {policies.data?.gaps.map((text) => (
        <Notice key={text}>{text}</Notice>
      ))}
      {tab === 'policies' ? (
        <QueryResultView query={policies}>
          {(list) => (
            <PolicyTable
              policies={list.policies.filter(({ name, workloads }) => [name, ...workloads].some(matches))}
              hasFlows={hasFlows}
            />
          )}
        </QueryResultView>
      ) : (
        <QueryResultView query={targets}>
          {({ workloads }) => {
            const found = workloads.filter(matches)
            const namespaces = [...new Set(found.map((id) => id.split('/')[0] ?? ''))]
            return (
              <>
                <Coverage
                  namespaces={namespaces.map(
                    (name) => policies.data?.namespaces.find((one) => one.name === name) ?? { name },
                  )}
                />
                <h2>Build the policy of one workload</h2>
                <div className="tiles">
                  {found.slice(0, maxChoices).map((target) => {
                    const [namespace, kind, name] = target.split('/')
                    return (
                      <Link
                        key={target}
                        className="box item"
                        href={link('/policy', { target, declared: params.get('declared') })}
                      >
                        <b>{name}</b>
                        <small>
                          {kind} in {namespace}
                        </small>
                        {isolated.has(target) && <span className="badge good">Policy</span>}
                      </Link>
                    )
                  })}
                </div>
                {found.length === 0 && <p className="muted">No workload found.</p>}
                {found.length > maxChoices && <p className="muted">Search to see {found.length - maxChoices} more.</p>}
              </>
            )
          }}
        </QueryResultView>
      )}
    </>
  )
}
