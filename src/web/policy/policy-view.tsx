/** The Policy builder view: lists the applied policies, or generates that of one workload from recorded flows or declared dependencies. */

import { useQuery } from '@tanstack/react-query'
import { ArrowLeft } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link, Redirect } from 'wouter'
import { withoutKind } from '#base/short-names'
import type { PolicyDraft } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { useServer, useTargets } from '../api/use-server'
import { Checkbox, SegmentedControl } from '../parts/controls'
import { Loading, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'
import { PolicyEditor } from './policy-editor'
import { PolicyOverview } from './policy-overview'
import { DeclaredCheckbox, useDeclared } from './use-declared'

const merges = ['namespace', 'port'] as const

export function PolicyView(): ReactNode {
  const { params, link } = useUrl()
  const [target, namespace] = [params.get('target'), params.get('review')]
  if (namespace !== null) return <Redirect href={link('/review', { find: namespace })} replace />
  return target === null ? <PolicyOverview /> : <NamedBuilder name={target} />
}

/** The builder's routes need the kind, and a link can have the short name. */
function NamedBuilder({ name }: { readonly name: string }): ReactNode {
  const targets = useTargets()
  if (name.split('/').length !== 2) return <Builder target={name} />
  const [only, other] = targets.data?.workloads.filter((id) => withoutKind(id) === name) ?? []
  return targets.isPending ? <Loading /> : <Builder target={only !== undefined && other === undefined ? only : name} />
}

function Builder({ target }: { readonly target: string }): ReactNode {
  const { params, range, update, link } = useUrl()
  const kind = params.get('kind') === 'ciliumnetworkpolicy' ? 'ciliumnetworkpolicy' : 'networkpolicy'
  const hasFlows = useServer().data?.hasFlows === true
  const fqdn = params.get('fqdn') === 'false' ? 'false' : 'true'
  const merge = merges.find((one) => one === params.get('merge'))
  const recycledIps = params.get('recycledIps') === 'true'
  const declared = useDeclared()
  const isDrafted = hasFlows || declared === 'true'
  const query = {
    declared,
    target,
    kind,
    fqdn,
    ...(recycledIps && { recycledIps: 'true' as const }),
    ...(merge && { merge }),
    ...range,
  } as const
  const draft = useQuery({
    queryKey: ['draft', query],
    queryFn: (): Promise<PolicyDraft> => bodyOf(api.GET('/api/v1/builder/draft', { params: { query } })),
  })
  const [namespace, workloadKind, name] = target.split('/')
  return (
    <>
      <div className="toolbar">
        <Link
          className="icon-button"
          href={link('/policy', { show: 'policies', namespace })}
          aria-label={`Policies of ${namespace}`}
        >
          <ArrowLeft />
        </Link>
        <h2>{name}</h2>
        <span className="muted">
          {workloadKind} in {namespace}
        </span>
        {isDrafted && (
          <SegmentedControl
            label="Policy kind"
            value={kind}
            onChange={(value) => update({ kind: value })}
            options={[
              { value: 'networkpolicy', label: 'NetworkPolicy' },
              { value: 'ciliumnetworkpolicy', label: 'CiliumNetworkPolicy' },
            ]}
          />
        )}
        {isDrafted && (
          <select
            aria-label="Merge rules"
            value={merge ?? ''}
            onChange={(event) => update({ merge: event.target.value || null })}
          >
            <option value="">A rule per workload</option>
            {merges.map((one) => (
              <option key={one} value={one}>
                Merge rules by {one}
              </option>
            ))}
          </select>
        )}
        {kind === 'ciliumnetworkpolicy' && (
          <Checkbox
            label="toFQDNs"
            isOn={fqdn === 'true'}
            onChange={(isOn) => update({ fqdn: isOn ? null : 'false' })}
          />
        )}
        {(recycledIps || draft.data?.findings.some(({ code }) => code === 'generate.recycled-ip')) && (
          <Checkbox
            label="Allow recycled IPs"
            isOn={recycledIps}
            onChange={(isOn) => update({ recycledIps: isOn ? 'true' : null })}
          />
        )}
        <DeclaredCheckbox />
        <span className="spacer" />
        {!hasFlows && (
          <span className="muted">
            {isDrafted ? 'Drafted from the manifests' : 'The current policy, if there is one'}
          </span>
        )}
        {hasFlows && <RangeSelect />}
      </div>
      <QueryResultView query={draft}>
        {(loaded) => (
          <PolicyEditor
            key={JSON.stringify(query)}
            draft={loaded}
            target={target}
            variant={`${merge} ${fqdn} ${recycledIps} ${declared}`}
          />
        )}
      </QueryResultView>
    </>
  )
}
