/** Coverage by namespace, with one action that drafts, audits and downloads a namespace's policies. */
import { useMutation } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { parseDocument } from 'yaml'
import type { PolicyList } from '#query/map/list-policies'
import { api, bodyOf } from '../api/client'
import { download } from '../parts/download'
import { plural, printTime } from '../parts/format'
import { Notice } from '../parts/states'
import { type TimeRange, useUrl } from '../shell/use-url'
import { startAudit, stopAudit, useAuditSummary } from './audit-requests'
import { useDeclared } from './use-declared'

type Namespace = Pick<PolicyList['namespaces'][number], 'name'> & Partial<PolicyList['namespaces'][number]>

export function Coverage({
  namespaces,
  hasFlows,
}: {
  readonly namespaces: readonly Namespace[]
  readonly hasFlows: boolean
}): ReactNode {
  return (
    <section className="box section">
      <header>
        <h2>Coverage by namespace</h2>
        {hasFlows && <span className="muted">An audit checks new flows against the drafts and blocks nothing.</span>}
      </header>
      <table className="coverage">
        <thead>
          <tr>
            <th>Namespace</th>
            <th>Ingress isolated</th>
            <th>Egress isolated</th>
            <th className="w-draft">Drafts</th>
          </tr>
        </thead>
        <tbody>
          {namespaces.map(({ name, workloads, ingress, egress }) => (
            <tr key={name}>
              <td>
                <b>{name}</b>
              </td>
              <td>{workloads === undefined ? 'unknown' : `${ingress} of ${workloads}`}</td>
              <td>{workloads === undefined ? 'unknown' : `${egress} of ${workloads}`}</td>
              <Drafts namespace={name} hasFlows={hasFlows} />
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function Drafts({ namespace, hasFlows }: { readonly namespace: string; readonly hasFlows: boolean }): ReactNode {
  const { range } = useUrl()
  const declared = useDeclared() === 'true' || !hasFlows ? 'true' : 'false'
  const action = hasFlows ? 'Draft, audit and download' : 'Draft and download'
  const summary = useAuditSummary(hasFlows)
  const audited = summary.data?.policies.filter((one) => one.namespace === namespace) ?? []
  const draft = useMutation({
    mutationFn: () => draftNamespace({ namespace, declared, ...range }, hasFlows),
    onSettled: () => hasFlows && summary.refetch(),
  })
  const stop = useMutation({
    mutationFn: async () => {
      draft.reset()
      for (const { kind, name } of audited) await stopAudit({ kind, namespace, name })
    },
    onSettled: () => summary.refetch(),
  })
  const total = (field: 'evaluated' | 'wouldDeny'): number => audited.reduce((sum, { flows }) => sum + flows[field], 0)
  const error = draft.error ?? stop.error
  return (
    <td>
      <div className="stack tight">
        <div className="row wrap">
          <button
            type="button"
            className="link"
            disabled={draft.isPending}
            aria-label={`${action} ${namespace}`}
            onClick={() => draft.mutate()}
          >
            {draft.isPending ? 'Drafting…' : action}
          </button>
          {audited.length > 0 && (
            <>
              <span className={`badge ${total('wouldDeny') > 0 ? 'bad' : 'plain'}`}>
                {audited.length} in audit: {total('wouldDeny')} of {plural(total('evaluated'), 'flow')} would be denied
              </span>
              <button
                type="button"
                className="link"
                aria-label={`Stop auditing ${namespace}`}
                onClick={() => stop.mutate()}
              >
                Stop
              </button>
            </>
          )}
        </div>
        {audited.some(({ offenders }) => offenders.length > 0) && (
          <ul className="lines" aria-label={`Flows that the drafts of ${namespace} would deny`}>
            {audited.flatMap(({ kind, name, offenders }) =>
              offenders.map(({ peer, flows, lastSeen }) => (
                <li key={`${kind} ${name} ${peer}`}>
                  {name} would deny {peer}
                  <small>
                    {plural(flows, 'flow')}, last on {printTime(lastSeen)}
                  </small>
                </li>
              )),
            )}
          </ul>
        )}
        {error && <Notice tone="bad">{error.message}</Notice>}
        {draft.data && <small role="status">{draft.data.summary}</small>}
        {draft.data && draft.data.warnings.length > 0 && (
          <Notice>
            <details open={draft.data.warnings.length <= 3}>
              <summary>{plural(draft.data.warnings.length, 'warning')} to read before you apply the file</summary>
              {draft.data.warnings.map((text) => (
                <p key={text}>{text}</p>
              ))}
            </details>
          </Notice>
        )}
      </div>
    </td>
  )
}

/** Drafts and audits a namespace's policies. The download works even if the audit, which needs write access, fails. */
async function draftNamespace(
  selection: TimeRange & { readonly namespace: string; readonly declared: 'true' | 'false' },
  audits: boolean,
): Promise<{ readonly summary: string; readonly warnings: readonly string[] }> {
  const { namespace } = selection
  const query = { ...selection, kind: 'networkpolicy' } as const
  const { policies, warnings } = await bodyOf(api.GET('/api/v1/builder/namespace', { params: { query } }))
  const file = `${namespace}-policies.yaml`
  download(file, policies.map(({ yaml }) => yaml).join('---\n'))
  const summary = `Downloaded ${file} with ${plural(policies.length, 'draft')}.`
  try {
    for (const { yaml } of audits ? policies : []) {
      const document = parseDocument(yaml)
      await startAudit(
        { kind: String(document.get('kind')), namespace, name: String(document.getIn(['metadata', 'name'])) },
        yaml,
      )
    }
    return { summary, warnings }
  } catch (error) {
    return {
      summary,
      warnings: [`The audit did not start. ${error instanceof Error ? error.message : ''}`, ...warnings],
    }
  }
}
