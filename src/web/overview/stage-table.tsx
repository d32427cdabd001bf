/** Each namespace's status on the way to default deny, its open questions, its owner, and what it gains. */
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import type { InboxCard } from '#query/inbox/list-cards'
import type { NamespaceRow } from '#query/inbox/list-stages'
import { Folded } from '../parts/folded'
import { useSession } from '../review/session-store'
import type { Screen } from '../review/use-review'

type Props = {
  readonly screen: Screen
  readonly open: readonly InboxCard[]
  readonly after: Screen | undefined
  readonly afterLabel: string
}

/** More rows do not fit on one sheet. */
const maxRows = 35

export function StageTable({
  screen: { namespaces, hasFiles, isCluster, start },
  open,
  after,
  afterLabel,
}: Props): ReactNode {
  const [, store] = useSession()
  const later = new Map(after?.namespaces.map(({ name, files }) => [name, files]))
  const rankOf = ({ stage }: NamespaceRow): number => Number(stage === 'open') + 2 * Number(stage === 'enforce')
  const close = (name: string): void => store.update((session) => ({ ...session, start: [...start, name] }))
  const canClose = hasFiles && isCluster
  const caption = after === undefined ? 'now' : `now → ${afterLabel}`
  return (
    <section className="box section stages-table" aria-label="Namespaces">
      <Folded items={namespaces.toSorted((a, b) => rankOf(a) - rankOf(b))} limit={maxRows}>
        {(shown, more) => (
          <>
            <table>
              <thead>
                <tr>
                  <th>Namespace</th>
                  <th className="not-narrow">Team</th>
                  <th>
                    Status{' '}
                    {canClose && !start.includes('all') && namespaces.some(({ stage }) => stage === 'open') && (
                      <button type="button" className="link" onClick={() => close('all')}>
                        Close all
                      </button>
                    )}
                  </th>
                  <th>Open questions</th>
                  <th className="number not-narrow">
                    Outside workloads that can reach it<small>{caption}</small>
                  </th>
                  <th className="number not-narrow">
                    Workloads with unrestricted egress<small>{caption}</small>
                  </th>
                </tr>
              </thead>
              <tbody>
                {shown.map(({ name, owner, stage, state, waiting, applied }) => (
                  <tr key={name}>
                    <td>
                      <Link className="link" href={`/access?namespace=${name}`}>
                        {name}
                      </Link>
                    </td>
                    <td className="not-narrow">{owner}</td>
                    <td>
                      {state}{' '}
                      {stage === 'open' && canClose && (
                        <button
                          type="button"
                          className="link"
                          aria-label={`Close it too: ${name}`}
                          onClick={() => close(name)}
                        >
                          Close it too
                        </button>
                      )}
                    </td>
                    <td>
                      <Questions namespace={name} open={open} waiting={waiting} />
                    </td>
                    <td className="number not-narrow">
                      <Change now={applied.callers} after={later.get(name)?.callers} />
                    </td>
                    <td className="number not-narrow">
                      <Change now={applied.internetClients} after={later.get(name)?.internetClients} />
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
            {more && (
              <p className="table-end">
                {more} <span className="only-print">and {namespaces.length - shown.length} more namespaces</span>
              </p>
            )}
          </>
        )}
      </Folded>
    </section>
  )
}

function Questions({
  namespace,
  open,
  waiting,
}: Pick<Props, 'open'> & Pick<NamespaceRow, 'waiting'> & { readonly namespace: string }): ReactNode {
  const { length } = open.filter(({ namespaces }) => namespaces.includes(namespace))
  if (length + waiting === 0) return <span className="muted">None</span>
  return (
    <div className="row wrap">
      {length > 0 && (
        <Link className="link" href={`/review?find=${namespace}`}>
          {pluralize(length, 'question')}
        </Link>
      )}
      {waiting > 0 && (
        <Link className="link" href="/waiting">
          {waiting} waiting
        </Link>
      )}
    </div>
  )
}

function Change({ now, after = now }: { readonly now: number; readonly after: number | undefined }): ReactNode {
  if (after === now) return now.toLocaleString('en-US')
  return (
    <>
      {now.toLocaleString('en-US')} →{' '}
      <b className={after < now ? 'good-text' : 'warn-text'}>{after.toLocaleString('en-US')}</b>
    </>
  )
}
