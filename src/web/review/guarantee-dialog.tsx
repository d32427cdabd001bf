/** The form that states a guarantee, or makes an exception to one. */
import { type ReactNode, type SubmitEvent, useState } from 'react'
import { errorMessageOf } from '#base/failure'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { type Connection, patternOfConnection } from '#query/inbox/access/access-change'
import type { WorkloadChoice } from '#query/inbox/access/find-workload'
import type { WordedDecision } from '#query/inbox/review-session'
import { ConnectionFields, parseFields } from '../access/connection-fields'
import { Dialog } from '../parts/dialog'
import { Notice } from '../parts/states'

type GuaranteeDialogProps = {
  /** The fields to start from. */
  readonly start: Connection
  /** With the pattern of a guarantee, the fields name an exception to it. */
  readonly guarantee?: string
  readonly workloads: readonly WorkloadChoice[]
  readonly decide: (decisions: readonly WordedDecision[]) => void
  readonly onClose: () => void
}

export function GuaranteeDialog({ start, guarantee, workloads, decide, onClose }: GuaranteeDialogProps): ReactNode {
  const [fields, setFields] = useState(start)
  const [exceptions, setExceptions] = useState('')
  const [reason, setReason] = useState('')
  const [mistake, setMistake] = useState<string>()
  const parsed = parseFields(fields)
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const typed = exceptions.split('\n').flatMap((line) => line.trim() || [])
    const problem = parsed.kind === 'mistake' ? parsed.message : findMistake(typed)
    setMistake(problem)
    if (parsed.kind === 'mistake' || problem !== undefined) return
    const pattern = patternOfConnection(parsed.connection)
    const [id, except] = guarantee === undefined ? [pattern, typed] : [guarantee, [pattern]]
    decide([
      {
        verb: 'deny',
        id,
        reason: reason.trim() || undefined,
        ...(except.length > 0 && { except }),
        ...(guarantee !== undefined && { isException: true }),
        title: [id, ...except].join(', except '),
        text: guarantee === undefined ? 'Guarantee that it never connects' : 'Exception to the guarantee',
      },
    ])
    onClose()
  }
  return (
    <Dialog title={guarantee === undefined ? 'State a guarantee' : 'Make an exception'} onClose={onClose}>
      <form className="stack" onSubmit={submit}>
        <p className="muted">
          {guarantee === undefined
            ? 'No present or future client may connect directly to the server. A guarantee writes no rule, and every review tests it.'
            : `The guarantee never ${guarantee} leaves this connection out. An exception writes no rule.`}
        </p>
        <ConnectionFields value={fields} workloads={workloads} needsPorts={false} onChange={setFields} />
        {guarantee === undefined && (
          <label className="field">
            Exceptions (optional)
            <textarea
              value={exceptions}
              rows={2}
              spellCheck={false}
              placeholder="shop/web -> payments/api:8080"
              onChange={(event) => setExceptions(event.target.value)}
            />
            <small>
              Write one connection on each line. The guarantee leaves it out, and Portolan writes no rule for it.
            </small>
          </label>
        )}
        <label className="field">
          Reason (optional)
          <input value={reason} maxLength={500} onChange={(event) => setReason(event.target.value)} />
        </label>
        {mistake !== undefined && <Notice tone="bad">{mistake}</Notice>}
        <div className="row">
          <code className="spacer">{parsed.kind === 'connection' && patternOfConnection(parsed.connection)}</code>
          <button type="submit" className="button primary">
            {guarantee === undefined ? 'Guarantee' : 'Make the exception'}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function findMistake(exceptions: readonly string[]): string | undefined {
  try {
    for (const exception of exceptions) parsePattern(exception, 'The exception')
    return undefined
  } catch (error) {
    return errorMessageOf(error)
  }
}
