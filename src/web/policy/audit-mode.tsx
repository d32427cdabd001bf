/** Starts the draft in the broker's audit mode, and shows its results as flows arrive. */
import { useMutation } from '@tanstack/react-query'
import { type ReactNode, useMemo } from 'react'
import { Link } from 'wouter'
import { type Document, stringify } from 'yaml'
import { isRecord } from '#base/json'
import { ruleSyntaxOfKind } from '#query/map/rule-syntax'
import type { PolicyReview } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { ConfirmButton } from '../parts/confirm-button'
import { printTime } from '../parts/format'
import { Notice } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { AuditResults, auditRoute, useAuditedManifest, useAuditSummary } from './audit-results'

type Policy = NonNullable<PolicyReview['policy']>

/** The audit of the policy with the draft's name. Its results say nothing about a draft with other rules. */
export function useAudit(policy: Policy | null | undefined, draft: Document) {
  const { kind = '', namespace = '', name = '' } = policy ?? {}
  const summary = useAuditSummary(name !== '')
  const running = summary.data?.policies.find(
    (one) => one.kind === kind && one.namespace === namespace && one.name === name,
  )
  const manifest = useAuditedManifest(running)
  const isThisVersion = useMemo(() => {
    try {
      return manifest === undefined ? undefined : printRules(manifest) === printRules(draft.toJS())
    } catch {
      // The draft has an alias without an anchor.
      return false
    }
  }, [manifest, draft])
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
  const { link } = useUrl()
  const mayAudit = useServer().data?.mayAudit === true
  const start = () =>
    api.PUT(auditRoute, {
      params: { path, query: { semantics: ruleSyntaxOfKind(kind).semantics } },
      body: text,
      bodySerializer: String,
      headers: { 'Content-Type': 'application/yaml' },
    })
  const change = useMutation({
    mutationFn: async (action: 'start' | 'stop') => {
      await (action === 'stop'
        ? bodyOf(api.DELETE(auditRoute, { params: { path, query: { kind } } }))
        : bodyOf(start()))
      await summary.refetch()
    },
  })
  const error = change.error ?? summary.error
  return (
    <section className="stack tight" aria-label="Audit mode">
      <h3>Audit mode</h3>
      {running === undefined ? (
        <p>
          The broker checks the flows of the last 24 hours, the older ones of running pods, and then each new flow
          against this policy. It blocks nothing, and does not change your cluster.
        </p>
      ) : !isThisVersion ? (
        isThisVersion === false && (
          <p>
            Another version of this policy is in audit mode since {printTime(running.updatedAt)}. Its results do not
            apply to this draft.{' '}
            <Link
              className="link"
              href={link('/policy', { show: 'policies', find: `${kind} ${path.namespace}/${path.name}` })}
            >
              Show that version
            </Link>
          </p>
        )
      ) : (
        <AuditResults running={running} />
      )}
      {error && <Notice tone="bad">{error.message}</Notice>}
      <div className="row">
        {!mayAudit ? (
          <small>Only an admin token starts and stops an audit.</small>
        ) : running === undefined ? (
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
