/** The detail panel beside a view. It takes the keyboard focus, and Escape closes it. */
import { X } from 'lucide-react'
import { type ReactNode, useEffect, useRef } from 'react'
import { IconButton } from './controls'

type Props = {
  readonly title: string
  readonly subtitle: string
  readonly onClose: () => void
  readonly children: ReactNode
}

export function Panel({ title, subtitle, onClose, children }: Props): ReactNode {
  const panel = useRef<HTMLElement>(null)
  useEffect(() => {
    const opener = document.activeElement
    panel.current?.focus()
    return () => {
      if (opener instanceof HTMLElement || opener instanceof SVGElement) opener.focus({ preventScroll: true })
    }
  }, [])
  useEffect(() => {
    const close = ({ key }: KeyboardEvent): void => {
      if (key === 'Escape') onClose()
    }
    addEventListener('keydown', close)
    return () => removeEventListener('keydown', close)
  }, [onClose])
  return (
    <aside className="panel" aria-label="Details" tabIndex={-1} ref={panel}>
      <header>
        <div>
          <h2>{title}</h2>
          <p className="muted">{subtitle}</p>
        </div>
        <IconButton label="Close details" icon={X} onClick={onClose} />
      </header>
      <div className="stack">{children}</div>
    </aside>
  )
}
