/** What the review closes. */
import { type ReactNode, useState } from 'react'
import { pluralize } from '#base/text'
import { withoutDecisions } from '#query/inbox/review-session'
import { ConfirmButton } from '../parts/confirm-button'
import { Checkbox, SegmentedControl } from '../parts/controls'
import { Dialog } from '../parts/dialog'
import { Notice } from '../parts/states'
import { useSession } from './session-store'
import type { Screen } from './use-review'

type ScopeDialogProps = { readonly screen: Screen; readonly onClose: () => void }

export function ScopeDialog({ screen, onClose }: ScopeDialogProps): ReactNode {
  const [session, store] = useSession()
  const [start, setStart] = useState(screen.start)
  const [direction, setDirection] = useState(screen.direction ?? ('both' as const))
  const toggle = (name: string) => (isOn: boolean) =>
    setStart(isOn ? [...start, name] : start.filter((one) => one !== name))
  const isAll = start.includes('all')
  // With all, only the namespaces that it leaves out are a choice.
  const offered = screen.namespaces.filter(
    ({ name, isClosing }) => !isAll || !screen.start.includes('all') || !isClosing || screen.start.includes(name),
  )
  // The items of another direction are other items.
  const isTurned = direction !== (screen.direction ?? 'both')
  const discarding = `Discard ${pluralize(session.decisions.length, 'decision')}?`
  const save = (): void => {
    store.update((current) =>
      isTurned ? { ...withoutDecisions(current, session.decisions), start, direction } : { ...current, start },
    )
    onClose()
  }
  return (
    <Dialog title="Scope of the review" onClose={onClose}>
      {screen.isCluster && (
        <fieldset className="stack tight plain-fieldset">
          <legend>Namespaces to close</legend>
          <Checkbox label="All, except those of the platform" isOn={isAll} onChange={toggle('all')} />
          {offered.length > 0 && <span className="muted">{isAll ? 'Close these too:' : 'Or close only these:'}</span>}
          <div className="namespace-choices">
            {offered.map(({ name }) => (
              <Checkbox key={name} label={name} isOn={start.includes(name)} onChange={toggle(name)} />
            ))}
          </div>
          <small>A namespace that has a default deny in the files or in the cluster is always reviewed.</small>
        </fieldset>
      )}
      <SegmentedControl
        label="Direction"
        value={direction}
        onChange={setDirection}
        options={[
          { value: 'both', label: 'Both directions' },
          { value: 'ingress', label: 'Only ingress' },
          { value: 'egress', label: 'Only egress' },
        ]}
      />
      <small>A direction that the files have closed stays closed.</small>
      {isTurned && session.decisions.length > 0 && (
        <Notice>
          Another direction has other items, so this discards your {pluralize(session.decisions.length, 'decision')}.
        </Notice>
      )}
      <div className="row">
        <ConfirmButton
          label="Discard all decisions"
          question={discarding}
          disabled={session.decisions.length === 0}
          onConfirm={() => {
            store.update((current) => withoutDecisions(current, session.decisions))
            onClose()
          }}
        />
        <span className="spacer" />
        {isTurned && session.decisions.length > 0 ? (
          <ConfirmButton label="Use this scope" question={discarding} onConfirm={save} />
        ) : (
          <button type="button" className="button primary" onClick={save}>
            Use this scope
          </button>
        )}
      </div>
    </Dialog>
  )
}
