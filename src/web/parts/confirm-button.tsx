/** A button whose action deletes the user's work, so it asks first. */
import { type ReactNode, useState } from 'react'

type Props = {
  readonly label: string
  /** What the action deletes, as a question. */
  readonly question: string
  readonly disabled?: boolean
  readonly onConfirm: () => void
}

export function ConfirmButton({ label, question, disabled = false, onConfirm }: Props): ReactNode {
  const [isAsking, setAsking] = useState(false)
  const confirm = (): void => {
    setAsking(false)
    onConfirm()
  }
  if (!isAsking)
    return (
      <button type="button" className="button" disabled={disabled} onClick={() => setAsking(true)}>
        {label}
      </button>
    )
  return (
    <span className="row wrap" role="alert">
      <b>{question}</b>
      <button type="button" className="button" onClick={({ detail }) => detail < 2 && confirm()}>
        Yes
      </button>
      <button ref={focus} type="button" className="button" onClick={() => setAsking(false)}>
        No
      </button>
    </span>
  )
}

function focus(button: HTMLButtonElement | null): void {
  button?.focus()
}
