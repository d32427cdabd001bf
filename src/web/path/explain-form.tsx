/** The box that takes whatever `explain` takes, and the optional fields below it. */

import { type KeyboardEvent, type ReactNode, useId, useState } from 'react'
import { Link, useLocation } from 'wouter'
import { datapaths } from '#diagnosis/context/environment/detect-environment'
import type { PathRequest } from '#query/map/describe-path'
import type { TargetList } from '#wire/map-record'
import { useUrl } from '../shell/use-url'
import { rememberPasted } from './pasted-text'
import { hasOwnEnds, isPlainName, splitSource } from './typed-text'

export const protocols = ['TCP', 'UDP', 'SCTP', 'ICMP'] as const

type Props = {
  /** Set above the list of problems, which has only the box. */
  readonly isBrief: boolean
  readonly request: PathRequest | undefined
  readonly targets: TargetList | undefined
  readonly children: ReactNode
}

export function ExplainForm({ isBrief, request, targets, children }: Props): ReactNode {
  const { link } = useUrl()
  const [, navigate] = useLocation()
  const sourceList = useId()
  const [text, setText] = useState(request?.to ?? '')
  const sources = [
    ...(targets?.workloads ?? []).map((name) => name.toLowerCase()),
    ...(targets?.nodes ?? []),
    'internet',
  ]
  const names = text.length < 2 || text === request?.to ? [] : [...(targets?.services ?? []), ...sources]
  const suggestions = names.filter((name) => name !== text && name.includes(text)).slice(0, 5)
  const submit = (form: FormData): void => {
    const fields = Object.fromEntries([...form].map(([name, value]) => [name, String(value).trim() || null]))
    const { source = fields.source, to } = splitSource(text.trim())
    const state = rememberPasted(isPlainName(to) ? undefined : to)
    navigate(link('/path', { ...fields, source, target: isPlainName(to) ? to : null }), { state })
  }
  return (
    <form
      className="explain-form"
      onSubmit={(event) => {
        event.preventDefault()
        submit(new FormData(event.currentTarget))
      }}
    >
      <div className="row">
        <textarea
          aria-label="Target or error text"
          required
          rows={Math.min(6, Math.max(2, text.split('\n').length))}
          value={text}
          onChange={({ target }) => {
            if (hasOwnEnds(target.value) && (text === request?.to || !hasOwnEnds(text))) clearEarlierEnds(target.form)
            setText(target.value)
          }}
          onKeyDown={submitOnEnter}
          placeholder="Paste an error or a log, or enter a URL, a Service, a workload or an IP"
          spellCheck={false}
          autoCapitalize="none"
          autoComplete="off"
        />
        <button type="submit" className="button primary">
          Explain
        </button>
        {isBrief && (
          <Link className="button not-on-phone" href={link('/path')}>
            Options
          </Link>
        )}
      </div>
      {suggestions.length > 0 && (
        <div className="row wrap">
          {suggestions.map((name) => (
            <button key={name} type="button" className="badge info" onClick={() => setText(name)}>
              {name}
            </button>
          ))}
        </div>
      )}
      {!isBrief && (
        <div className="row wrap">
          <label className="field wide">
            Source
            <input
              name="source"
              list={sourceList}
              defaultValue={request?.source}
              placeholder="Any client"
              autoCapitalize="none"
              autoComplete="off"
            />
          </label>
          <label className="field">
            Port
            <input name="dport" type="number" min={1} max={65535} defaultValue={request?.port} />
          </label>
          <label className="field">
            Protocol
            <select name="proto" defaultValue={request?.protocol}>
              {protocols.map((one) => (
                <option key={one}>{one}</option>
              ))}
            </select>
          </label>
          <label className="field not-on-phone">
            Datapath
            <select name="datapath" defaultValue={request?.datapath}>
              <option value="">Detect</option>
              {datapaths.map((one) => (
                <option key={one}>{one}</option>
              ))}
            </select>
          </label>
          <span className="spacer not-on-phone" />
          {children}
        </div>
      )}
      <datalist id={sourceList}>
        {sources.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </form>
  )
}

/** The ends of the earlier question would give the new one a wrong cause. A typed value stays. */
function clearEarlierEnds(form: HTMLFormElement | null): void {
  for (const input of form?.querySelectorAll<HTMLInputElement>('[name=source], [name=dport]') ?? []) {
    if (input.value === input.defaultValue) input.value = ''
  }
}

function submitOnEnter(event: KeyboardEvent<HTMLTextAreaElement>): void {
  if (event.key !== 'Enter' || event.shiftKey || event.nativeEvent.isComposing) return
  event.preventDefault()
  event.currentTarget.form?.requestSubmit()
}
