/** The YAML of the smallest rule that allows a denied connection. Renders nothing if no policy denies it. */
import { useQuery } from '@tanstack/react-query'
import { Check, Copy, Download } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import type { Question } from '#wire/dependency-record'
import { api, bodyOf } from '../api/client'
import { download } from './download'

export function AllowRule({ question }: { readonly question: Question }): ReactNode {
  const { data } = useQuery({
    queryKey: ['allow-rule', question],
    queryFn: () => bodyOf(api.GET('/api/v1/dependency/rule', { params: { query: question } })),
  })
  const [copied, setCopied] = useState<string>()
  if (data?.isDenied !== true) return null
  const { yaml, note } = data
  return (
    <section className="stack tight allow-rule" aria-label="Rule that allows it">
      <div className="row">
        <h3 className="spacer">Rule that allows it</h3>
        {yaml !== undefined && (
          <>
            {navigator.clipboard && (
              <button
                type="button"
                className="button"
                onClick={() => navigator.clipboard.writeText(yaml).then(() => setCopied(yaml))}
              >
                {copied === yaml ? <Check /> : <Copy />} Copy
              </button>
            )}
            <button type="button" className="button" onClick={() => download('allow.yaml', yaml)}>
              <Download /> Download
            </button>
          </>
        )}
      </div>
      <small>{note}</small>
      {yaml !== undefined && <pre>{yaml}</pre>}
    </section>
  )
}
