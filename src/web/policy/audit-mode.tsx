/** Starts the draft in the broker's audit mode, and shows its results as new flows arrive. */
import { useMutation, useQuery } from '@tanstack/react-query'
import { type ReactNode, useMemo } from 'react'
import { type Document, stringify } from 'yaml'
import { isRecord } from '#base/json'
import { ruleSyntaxOfKind } from '#query/map/rule-syntax'
import type { PolicyReview } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { ConfirmButton } from '../parts/confirm-button'
import { plural, printTime } from '../parts/format'
import { Notice } from '../parts/states'

type Policy = NonNullable<PolicyReview['policy']>

const barCount = 24

const route = '/api/v1/audit/policies/{namespace}/{name}'

/** The audit of the policy with the draft's name. Its results say nothing about a draft with other rules. */
export function useAudit(policy: Policy | null | undefined, draft: Document) {
  const { kind = '', namespace = '', name = '' } = policy ?? {}
  const summary = useQuery({
    queryKey: ['audit'],
    queryFn: () => bodyOf(api.GET('/api/v1/audit/summary')),
    refetchInterval: 3000,
    enabled: name !== '',
  })
  const running = summary.data?.policies.find(
    (one) => one.kind === kind && one.namespace === namespace && one.name === name,
  )
  const { data } = useQuery({
    queryKey: ['audited', kind, namespace, name, running?.updatedAt],
    queryFn: () => bodyOf(api.GET(route, { params: { path: { namespace, name }, query: { kind } } })),
    enabled: running !== undefined,
  })
  const isThisVersion = useMemo(() => {
    try {
      return data && printRules(data.manifest) === printRules(draft.toJS())
    } catch {
      // The draft has an alias without an anchor.
      return false
    }
  }, [data, draft])
  return { summary, running, isThisVersion }
}

function printRules(manifest: unknown): string {
  return stringify(isRecord(manifest) && [manifest.spec, manifest.specs], {
    sortMapEntries: true,
    aliasDuplicateObjects: false,
  })
}

type Props = { readonly policy: Policy; readonly text: string; readonly audit: ReturnType<typeof useAudit> }

export function AuditMode({ policy, text, audit: { summary, running, isThisVersion } }: Props): ReactNode {
  const { kind, ...path } = policy
  const start = () =>
    api.PUT(route, {
      params: { path, query: { semantics: ruleSyntaxOfKind(kind).semantics } },
      body: text,
      bodySerializer: String,
      headers: { 'Content-Type': 'application/yaml' },
    })
  const change = useMutation({
    mutationFn: async (action: 'start' | 'stop') => {
      await (action === 'stop' ? bodyOf(api.DELETE(route, { params: { path, query: { kind } } })) : bodyOf(start()))
      await summary.refetch()
    },
  })
  const error = change.error ?? summary.error
  return (
    <section className="stack tight" aria-label="Audit mode">
      <h3>Audit mode</h3>
      {running === undefined ? (
        <p>
          The broker checks each flow against this policy when it first appears on a UTC day, and blocks nothing. Your
          cluster is not changed.
        </p>
      ) : !isThisVersion ? (
        isThisVersion === false && (
          <p>
            Another version of this policy is in audit mode since {printTime(running.updatedAt)}. Its results do not
            apply to this draft.
          </p>
        )
      ) : (
        <>
          <p>
            Running since {printTime(running.updatedAt)}: {plural(running.flows.evaluated, 'flow')} checked,{' '}
            <b>{running.flows.wouldDeny} would be denied</b>.
          </p>
          <AuditHistory policy={policy} uid={running.uid} />
          <ul className="lines">
            {running.offenders.map(({ peer, flows, lastSeen }) => (
              <li key={peer}>
                {peer}
                <small>
                  {plural(flows, 'flow')}, last on {printTime(lastSeen)}
                </small>
              </li>
            ))}
          </ul>
        </>
      )}
      {error && <Notice tone="bad">{error.message}</Notice>}
      <div className="row">
        {running === undefined ? (
          <button type="button" className="button" disabled={change.isPending} onClick={() => change.mutate('start')}>
            Start in audit mode
          </button>
        ) : (
          <>
            <ConfirmButton
              label="Audit this version"
              question="Replace the running audit, and lose its results?"
              disabled={change.isPending}
              onConfirm={() => change.mutate('start')}
            />
            <ConfirmButton
              label="Stop"
              question="Stop the audit, and lose its results?"
              onConfirm={() => change.mutate('stop')}
            />
          </>
        )}
      </div>
    </section>
  )
}

function AuditHistory({ policy, uid }: { readonly policy: Policy; readonly uid: string }): ReactNode {
  const query = { policy: policy.name, namespace: policy.namespace, limit: '500' }
  const { data = [] } = useQuery({
    queryKey: ['verdicts', query],
    queryFn: () => bodyOf(api.GET('/audit/verdicts', { params: { query } })),
    refetchInterval: 3000,
  })
  const results = data
    .filter((one) => one.policy_uid === uid)
    .map((one) => ({ time: Date.parse(`${one.observed_at}Z`), isDenied: one.verdict === 'WouldDeny' }))
  if (results.length === 0) return null
  const start = Math.min(...results.map(({ time }) => time))
  const step = Math.max(5000, (Math.max(...results.map(({ time }) => time)) + 1 - start) / barCount)
  const bars = Array.from({ length: barCount }, (_, index) => {
    const own = results.filter(({ time }) => Math.floor((time - start) / step) === index)
    return {
      time: new Date(start + index * step).toISOString(),
      all: own.length,
      denied: own.filter(({ isDenied }) => isDenied).length,
    }
  })
  const peak = Math.max(...bars.map(({ all }) => all))
  return (
    <div className="row">
      <div className="bars" role="img" aria-label={`The latest ${plural(results.length, 'audit result')} over time`}>
        {bars.map(({ time, all, denied }, index) => (
          <div key={time} title={`${printTime(time)}: ${denied} of ${all} would be denied`}>
            {denied > 0 && <i className="drops" style={{ height: `${(100 * denied) / peak}%` }} />}
            <i style={{ height: `${(100 * (all - denied)) / peak}%` }} />
            {index % 12 === 0 && <span>{printTime(time)}</span>}
          </div>
        ))}
      </div>
    </div>
  )
}
