/** The Policy builder view: picks a workload and generates its policy from recorded flows. */
import { useQuery } from '@tanstack/react-query'
import { ArrowLeft } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import type { PolicyDraft } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { useServer, useTargets } from '../api/use-server'
import { Segments } from '../parts/controls'
import { Loaded, NoFlows } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'
import { Coverage } from './coverage'
import { PolicyEditor } from './policy-editor'

const maxChoices = 12

export function PolicyView(): ReactNode {
  const target = useUrl().params.get('target')
  if (useServer().data?.hasFlows !== true) return <NoFlows />
  return target === null ? <WorkloadPicker /> : <Builder target={target} />
}

function Builder({ target }: { readonly target: string }): ReactNode {
  const { params, range, update, link } = useUrl()
  const kind = params.get('kind') === 'ciliumnetworkpolicy' ? 'ciliumnetworkpolicy' : 'networkpolicy'
  const query = { target, kind, ...range } as const
  const draft = useQuery({
    queryKey: ['draft', query],
    queryFn: (): Promise<PolicyDraft> => bodyOf(api.GET('/api/v1/builder/draft', { params: { query } })),
  })
  const [namespace, workloadKind, name] = target.split('/')
  return (
    <>
      <div className="toolbar">
        <Link className="icon-button" href={link('/policy')} aria-label="Choose another workload">
          <ArrowLeft />
        </Link>
        <h2>{name}</h2>
        <span className="muted">
          {workloadKind} in {namespace}
        </span>
        <Segments
          label="Policy kind"
          value={kind}
          onChange={(value) => update({ kind: value })}
          options={[
            { value: 'networkpolicy', label: 'NetworkPolicy' },
            { value: 'ciliumnetworkpolicy', label: 'CiliumNetworkPolicy' },
          ]}
        />
        <span className="spacer" />
        <span className="muted">Based on flows from</span>
        <RangeSelect />
      </div>
      <Loaded query={draft}>
        {(loaded) => <PolicyEditor key={JSON.stringify(query)} draft={loaded} target={target} />}
      </Loaded>
    </>
  )
}

function WorkloadPicker(): ReactNode {
  const { link } = useUrl()
  const [search, setSearch] = useState('')
  return (
    <div className="page stack">
      <div>
        <h2>Choose a workload</h2>
        <p className="muted">
          Portolan drafts a policy that allows the workload's recorded traffic. Nothing is written to your cluster.
        </p>
      </div>
      <div>
        <input
          type="search"
          size={40}
          aria-label="Search workloads"
          placeholder="Search workloads"
          value={search}
          onChange={(event) => setSearch(event.target.value)}
        />
      </div>
      <Loaded query={useTargets()}>
        {({ workloads }) => {
          const found = workloads.filter((id) => id.toLowerCase().includes(search.trim().toLowerCase()))
          return (
            <div className="tiles">
              {found.slice(0, maxChoices).map((target) => {
                const [namespace, kind, name] = target.split('/')
                return (
                  <Link key={target} className="box item" href={link('/policy', { target })}>
                    <span className="clip">
                      <b>{name}</b>
                      <small>
                        {kind} in {namespace}
                      </small>
                    </span>
                  </Link>
                )
              })}
              {found.length === 0 && <p className="muted">No workload found.</p>}
              {found.length > maxChoices && <p className="muted">Search to see {found.length - maxChoices} more.</p>}
            </div>
          )
        }}
      </Loaded>
      <Coverage />
    </div>
  )
}
