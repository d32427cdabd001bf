/** The form that allows, blocks or removes a connection. It shows the effects before the user confirms. */
import { LoaderCircle } from 'lucide-react'
import { type ReactNode, type SubmitEvent, useEffect, useState } from 'react'
import {
  type AccessAction,
  type Connection,
  type ConnectionChange,
  decisionsOfChange,
  patternOfConnection,
  titleOfConnection,
} from '#query/inbox/access/access-change'
import type { RowRule } from '#query/inbox/access/describe-rules'
import type { WorkloadChoice } from '#query/inbox/access/find-workload'
import type { WordedDecision } from '#query/inbox/review-session'
import { Dialog } from '../parts/dialog'
import { Notice } from '../parts/states'
import { useChangePreview } from '../review/use-review'
import { ConnectionFields, parseFields } from './connection-fields'

export type ChangeDraft = ConnectionChange & {
  /** Set for a row, whose connection the form does not edit. */
  readonly row?: { readonly canBlock: boolean; readonly rules?: readonly RowRule[] }
  /** The ids of its connections, if the change is an answer of the review. */
  readonly asked: readonly string[] | undefined
  /** The question that the change answers. */
  readonly saw?: WordedDecision['saw']
}

type ChangeDialogProps = {
  readonly draft: ChangeDraft
  readonly workloads: readonly WorkloadChoice[]
  readonly decide: (decisions: readonly WordedDecision[]) => void
  readonly onClose: () => void
}

export const actionLabels = { allow: 'Allow', block: 'Block', remove: 'Remove', unblock: 'Unblock' } as const

const actionWords = {
  allow: { help: 'The connection will work. Portolan writes its rules at both ends.', done: 'Allowed' },
  block: {
    help: 'Portolan takes the connection out of its rules, and stores a denial, so that reviews do not ask about it again.',
    done: 'Blocked',
  },
  remove: {
    help: 'Portolan takes the connection out of its rules, and a review can ask about it again.',
    done: 'Removed',
  },
  unblock: {
    help: 'Portolan deletes the denial, and writes no rule. If the connection has traffic, you can then allow it.',
    done: 'Unblocked',
  },
} as const

export function ChangeDialog({ draft, workloads, decide, onClose }: ChangeDialogProps): ReactNode {
  const { row, asked, saw } = draft
  const [action, setAction] = useState<AccessAction>(draft.action)
  const [fields, setFields] = useState<Connection>(draft)
  const [reason, setReason] = useState('')
  const [mistake, setMistake] = useState<string>()
  const parsed = parseFields(fields)
  const lacksPorts = row === undefined && fields.ports.trim() === ''
  const connection = parsed.kind === 'connection' && !lacksPorts ? parsed.connection : undefined
  const change = connection && { ...connection, action }
  const decisionsWith = (why: string): readonly WordedDecision[] =>
    change === undefined
      ? []
      : decisionsOfChange(change, asked).map((decision) => ({
          ...decision,
          reason: why || undefined,
          saw,
          change,
          title: titleOfConnection(change),
          text: actionWords[action].done,
        }))
  const pattern = change && patternOfConnection(change)
  // A check of a large cluster takes seconds, so it waits for a pause in the typing.
  const isSettled = useSettled(pattern) === pattern
  const preview = useChangePreview(isSettled ? change : undefined, decisionsWith(''))
  // Only the row's own connection can be blocked, and not the wider line that has replaced it.
  const offersBlock = action === 'remove' && row?.canBlock === true && fields === draft
  const wider = preview.data?.wider
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    if (change === undefined) {
      setMistake(parsed.kind === 'mistake' ? parsed.message : 'Type the port of the server, or * for every port.')
      return
    }
    const outcome = preview.data?.stillWorks && { text: `${actionWords[action].done} in the lines, but it still works` }
    decide(decisionsWith(reason.trim()).map((decision) => ({ ...decision, ...outcome })))
    onClose()
  }
  return (
    <Dialog
      title={row ? `${actionLabels[action]} ${titleOfConnection(fields)}?` : 'Allow a connection'}
      onClose={onClose}
    >
      <form className="stack" onSubmit={submit}>
        <p className="muted">{actionWords[action].help} Nothing changes in the cluster until you apply the files.</p>
        {row === undefined && (
          <ConnectionFields
            value={fields}
            workloads={workloads}
            needsPorts
            onChange={(value) => {
              setFields(value)
              setMistake(undefined)
            }}
          />
        )}
        {action !== 'unblock' && (
          <label className="field">
            Reason (optional)
            <input
              value={reason}
              maxLength={500}
              data-starts={row ? '' : undefined}
              onChange={(event) => setReason(event.target.value)}
            />
          </label>
        )}
        <div className="stack tight change-effects" aria-live="polite">
          {change && <Effects preview={preview} rules={row?.rules ?? []} />}
        </div>
        {mistake !== undefined && <Notice tone="bad">{mistake}</Notice>}
        {offersBlock && (
          <p className="muted">“Block instead” also stores a denial, so reviews do not ask about it again.</p>
        )}
        <div className="row wrap">
          <code className="spacer">{row === undefined && pattern}</code>
          {wider && (
            <button type="button" className="button" onClick={() => setFields(wider)}>
              Remove {titleOfConnection(wider)} instead
            </button>
          )}
          {offersBlock && (
            <button type="button" className="button" onClick={() => setAction('block')}>
              Block instead
            </button>
          )}
          <button type="submit" className="button primary" disabled={Boolean(preview.data?.refusal)}>
            {actionLabels[action]}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

type EffectsProps = {
  readonly preview: ReturnType<typeof useChangePreview>
  /** The rules that admit the connection before the change. */
  readonly rules: readonly RowRule[]
}

function Effects({ preview: { data, error }, rules }: EffectsProps): ReactNode {
  if (error) return <Notice>The effects are unknown: {error.message}</Notice>
  if (data === undefined)
    return (
      <p className="row muted">
        <LoaderCircle className="spin" /> Checking the traffic, and what else changes…
      </p>
    )
  const { traffic, refusal, others, warnings, files } = data
  if (refusal !== null)
    return (
      <Notice tone="bad">
        This change is refused: <span className="refusal-message">{refusal}</span>
      </Notice>
    )
  const edits = rules.flatMap(({ owner, name, file }) =>
    owner !== null && file !== undefined && files.includes(file) ? `Portolan edits the policy ${name}, ${owner}.` : [],
  )
  return (
    <>
      <dl className="fact-list">
        <dt>Traffic</dt>
        {traffic.map((line) => (
          <dd key={line}>{line}</dd>
        ))}
        {edits.length > 0 && <dt>Your policies</dt>}
        {[...new Set(edits)].map((line) => (
          <dd key={line}>{line}</dd>
        ))}
        <dt>Side effects</dt>
        {others.length === 0 && <dd>No other connection of today's workloads changes.</dd>}
        {others.map((line) => (
          <dd key={line} className="warn-text">
            {line}
          </dd>
        ))}
      </dl>
      {warnings.map((warning) => (
        <Notice key={warning}>{warning}</Notice>
      ))}
    </>
  )
}

const pauseMs = 400

/** Returns the value once it has stayed the same for a moment. */
function useSettled<Value>(value: Value): Value {
  const [settled, setSettled] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), pauseMs)
    return () => clearTimeout(timer)
  }, [value])
  return settled
}
