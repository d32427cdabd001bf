/** Findings with their fixes. */
import type { ReactNode } from 'react'
import { printRef } from '#base/finding'
import type { FindingRecord } from '#wire/analysis-record'
import { Badge } from './verdict'

const severities = { error: ['bad', 'Error'], warning: ['warn', 'Warning'], info: ['plain', 'Note'] } as const

export function FindingList({
  findings,
  showsObject,
}: {
  readonly findings: readonly FindingRecord[]
  readonly showsObject: boolean
}): ReactNode {
  return (
    <ul className="findings">
      {findings.map(({ severity, code, object, path, message, hint }) => (
        <li key={`${code} ${object && printRef(object)} ${path} ${message}`}>
          <span>
            <Badge tone={severities[severity][0]}>{severities[severity][1]}</Badge>
          </span>
          <div>
            {showsObject && object && <b>{printRef(object)}</b>}
            <p>{message}</p>
            {hint && (
              <p className="fix">
                <b>Fix:</b> {hint}
              </p>
            )}
            <small className="mono">
              {code} {path}
            </small>
          </div>
        </li>
      ))}
    </ul>
  )
}
