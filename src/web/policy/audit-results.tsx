/** The policies in the broker's audit mode, each with its results and its YAML. */
import { skipToken, useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { stringify } from 'yaml'
import { api, bodyOf } from '../api/client'
import { plural, printTime } from '../parts/format'

export const auditRoute = '/api/v1/audit/policies/{namespace}/{name}'

const barCount = 24

const readSummary = () => bodyOf(api.GET('/api/v1/audit/summary'))

type RunningAudit = Awaited<ReturnType<typeof readSummary>>['policies'][number]

type Props = { readonly running: RunningAudit }

export function useAuditSummary(isEnabled: boolean) {
  return useQuery({ queryKey: ['audit'], queryFn: readSummary, refetchInterval: 3000, enabled: isEnabled })
}

export function useAuditedManifest(running: RunningAudit | undefined): unknown {
  const { kind = '', namespace = '', name = '', updatedAt } = running ?? {}
  const params = { path: { namespace, name }, query: { kind } }
  return useQuery({
    queryKey: ['audited', kind, namespace, name, updatedAt],
    queryFn: running === undefined ? skipToken : () => bodyOf(api.GET(auditRoute, { params })),
  }).data?.manifest
}

/** Lists the audited policies whose names match the search of the Policies page. */
export function AuditList({ matches }: { readonly matches: (name: string) => boolean }): ReactNode {
  const { policies = [] } = useAuditSummary(true).data ?? {}
  return policies.map((running) => {
    const title = `${running.kind} ${[running.namespace, running.name].filter(Boolean).join('/')}`
    return (
      matches(title) && (
        <section key={running.uid} className="box padded stack tight" aria-label={`Audit of ${title}`}>
          <h2>
            {title} <span className="badge info">In audit mode</span>
          </h2>
          <AuditResults running={running} />
          <AuditedYaml running={running} />
        </section>
      )
    )
  })
}

export function AuditResults({ running }: Props): ReactNode {
  return (
    <>
      <p>
        Running since {printTime(running.updatedAt)}: {plural(running.flows.evaluated, 'flow')} checked,{' '}
        <b>{running.flows.wouldDeny} would be denied</b>.
      </p>
      <small>That includes the flows of the 24 hours before the start, and the older ones of running pods.</small>
      <AuditHistory running={running} />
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
  )
}

function AuditedYaml({ running }: Props): ReactNode {
  const manifest = useAuditedManifest(running)
  return (
    <details>
      <summary>The audited version</summary>
      <pre>{manifest === undefined ? '' : stringify(manifest)}</pre>
    </details>
  )
}

function AuditHistory({ running: { name, namespace, uid } }: Props): ReactNode {
  const query = { policy: name, namespace, limit: '500' }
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
