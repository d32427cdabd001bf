/** The rule list, the YAML and the effect on recorded flows, side by side. The YAML text is the only state. */
import type { Diagnostic } from '@codemirror/lint'
import { keepPreviousData, useMutation, useQuery } from '@tanstack/react-query'
import { Check, Copy, Download } from 'lucide-react'
import { type ReactNode, useMemo, useState } from 'react'
import { Link } from 'wouter'
import { type Document, parseDocument } from 'yaml'
import { parseIp } from '#base/ip'
import type { FindingRecord, PolicyDraft, PolicyReview } from '#wire/analysis-record'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { ConfirmButton } from '../parts/confirm-button'
import { SegmentedControl } from '../parts/controls'
import { download } from '../parts/download'
import { Notice, QueryResultView } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { AuditMode, useAudit } from './audit-mode'
import { PolicyDiff } from './policy-diff'
import { addRule, copyRule, rulesOf, type Span, spanOf } from './policy-document'
import { type AllowFlowAction, PolicyImpact } from './policy-impact'
import { RuleList } from './rule-list'
import { useDeclared } from './use-declared'
import { useStoredText } from './use-stored-text'
import { YamlEditor } from './yaml-editor'

/** Each `variant` of a draft keeps its own edits. */
type Props = { readonly draft: PolicyDraft; readonly target: string; readonly variant: string }

export function PolicyEditor({ draft, target, variant }: Props): ReactNode {
  const { params, range, update } = useUrl()
  const [edited, storeEdits] = useStoredText(`portolan-draft:${draft.fileName} ${variant}`)
  // The query string of the variant that has the latest edits.
  const [editedSearch, setEditedSearch] = useStoredText(`portolan-draft:${target}`)
  const setEdited = (next: string | null): void => {
    storeEdits(next)
    setEditedSearch(next === null ? null : location.search)
  }
  const text = edited ?? draft.yaml
  const [selection, setSelection] = useState<Span>()
  // One review runs at a time. The next one takes the newest text.
  const [reviewed, setReviewed] = useState(text)
  const hasFlows = useServer().data?.hasFlows === true
  // Without flows, the declared dependencies are all that an edit can be checked against.
  const declared = useDeclared() === 'true' || !hasFlows ? 'true' : 'false'
  const reviewOf = (yaml: string) => ({
    queryKey: ['review', target, range, declared, yaml],
    // The default would serialize the YAML on every render, and a generated draft can have thousands of rules.
    queryKeyHashFn: () => `${JSON.stringify(['review', target, range, declared])}${yaml}`,
    queryFn: (): Promise<PolicyReview> =>
      bodyOf(api.POST('/api/v1/builder/review', { params: { query: { target, declared } }, body: { yaml } })),
    // Skip the deep comparison with the previous review: it has thousands of flows, and the comparison saves no rendering.
    structuralSharing: false,
  })
  const review = useQuery({ ...reviewOf(reviewed), placeholderData: keepPreviousData })
  const generated = useQuery(reviewOf(draft.yaml)).data
  const generatedRules = useMemo(() => {
    const byPath = new Map(rulesOf(parseDocument(draft.yaml))?.map((rule) => [rule.path, rule]))
    return new Map(
      generated?.rules.flatMap(({ path, flows }) =>
        flows.items.map(
          ({ source, destination, port }) => [`${source} ${destination} ${port}`, byPath.get(path)] as const,
        ),
      ),
    )
  }, [draft.yaml, generated])
  // To allow a denied flow, copy its rule from the generated draft. A peer without a rule there is allowed by IP address.
  const allower: AllowFlowAction = ({ source, destination, port }) => {
    const rule = generatedRules.get(`${source} ${destination} ${port}`)
    if (rule !== undefined) return () => setEdited(copyRule(text, draft.yaml, rule))
    const [section, peer] = destination === target ? (['ingress', source] as const) : (['egress', destination] as const)
    const [ip, [number = '', protocol]] = [parseIp(peer), port.split('/')]
    if (ip === undefined || protocol === undefined) return undefined
    return () =>
      setEdited(
        addRule(text, {
          section,
          peer: `${peer}/${peer.includes(':') ? 128 : 32}`,
          namespace: '',
          port: number,
          protocol,
        }),
      )
  }
  if (reviewed !== text && !review.isFetching) setReviewed(text)
  const current = reviewed === text && !review.isPlaceholderData ? review.data : undefined
  const document = useMemo(() => parseDocument(text, { prettyErrors: false }), [text])
  const rules = useMemo(() => rulesOf(document), [document])
  const diagnostics = useMemo(() => diagnosticsOf(document, current?.findings ?? []), [document, current])
  const copy = useMutation({ mutationFn: async (copied: string) => navigator.clipboard.writeText(copied) })
  const audit = useAudit(hasFlows ? review.data?.policy : null, document)
  const tab = params.get('tab') === 'diff' ? 'diff' : 'yaml'
  return (
    <div className="builder">
      <RuleList
        text={text}
        document={document}
        rules={rules}
        review={current}
        hasFlows={hasFlows}
        onChange={setEdited}
        onShow={({ path }) => setSelection(spanOf(document, path))}
      />
      <div className="column source">
        <div className="toolbar">
          <SegmentedControl
            label="Source view"
            value={tab}
            onChange={(value) => update({ tab: value }, { replace: true })}
            options={[
              { value: 'yaml', label: 'YAML' },
              { value: 'diff', label: 'Diff with current' },
            ]}
          />
          <span className="spacer" />
          {text !== draft.yaml && (
            <ConfirmButton label="Discard edits" question="Discard your edits?" onConfirm={() => setEdited(null)} />
          )}
          <button type="button" className="button" onClick={() => copy.mutate(text)}>
            {copy.isSuccess && copy.variables === text ? <Check /> : <Copy />} Copy
          </button>
          <button type="button" className="button primary" onClick={() => download(draft.fileName, text)}>
            <Download /> Download
          </button>
        </div>
        {edited === null && editedSearch !== null && (
          <Notice tone="info">
            These options give a new draft, without your edits.{' '}
            <Link className="link" href={`/policy${editedSearch}`}>
              Return to the edited draft
            </Link>
          </Notice>
        )}
        {copy.isError && <Notice>The browser blocked clipboard access. Use Download instead.</Notice>}
        {tab === 'diff' && <PolicyDiff target={target} current={draft.current} draft={text} />}
        <YamlEditor text={text} diagnostics={diagnostics} selection={selection} onChange={setEdited} />
      </div>
      <section className="pane stack" aria-label="Impact" aria-busy={current === undefined && !review.isError}>
        <QueryResultView query={review}>
          {(loaded) => (
            <>
              <PolicyImpact
                review={loaded}
                allower={allower}
                auditDenials={audit.isThisVersion ? (audit.running?.flows.wouldDeny ?? 0) : 0}
                findings={[
                  ...loaded.findings,
                  ...draft.findings.filter(
                    ({ code }) => text === draft.yaml || code === 'coverage.gap' || code === 'generate.declared-only',
                  ),
                ]}
              />
              {loaded.policy && hasFlows && <AuditMode policy={loaded.policy} text={text} audit={audit} />}
            </>
          )}
        </QueryResultView>
      </section>
    </div>
  )
}

function diagnosticsOf(document: Document, findings: readonly FindingRecord[]): readonly Diagnostic[] {
  if (document.errors.length > 0)
    return document.errors.map(({ pos: [from, to], message }) => ({ from, to, message, severity: 'error' }))
  return findings
    .filter(({ severity }) => severity !== 'info')
    .map(({ path = '', severity, message }) => {
      const { from, to } = spanOf(document, path)
      return { from, to: Math.min(to, from + 80), severity, message }
    })
}
