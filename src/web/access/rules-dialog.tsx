/** The rules that admit one connection, as the files have them. */
import type { ReactNode } from 'react'
import type { RowRule } from '#query/inbox/access/describe-rules'
import { Dialog } from '../parts/dialog'

type RulesDialogProps = { readonly title: string; readonly rules: readonly RowRule[]; readonly onClose: () => void }

const ends = { egress: "The client's egress", ingress: "The server's ingress" } as const

export function RulesDialog({ title, rules, onClose }: RulesDialogProps): ReactNode {
  return (
    <Dialog title={title} onClose={onClose}>
      {rules.map(({ direction, policy, path, text, file, line, source }) => (
        <section key={`${policy} ${path}`} className="stack tight rule-source">
          <h3>{ends[direction]}</h3>
          <p>{text}.</p>
          {file !== undefined && (
            <span className="mono muted">
              {file}:{line}
            </span>
          )}
          {source.length > 0 && <pre>{source.join('\n')}</pre>}
        </section>
      ))}
    </Dialog>
  )
}
