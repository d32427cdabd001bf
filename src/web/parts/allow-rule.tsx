/** The fix for a denied connection: Review if there is a record, and the smallest rule that allows it. Renders nothing if no policy denies it. */
import { useQuery } from '@tanstack/react-query'
import { Check, Copy, Download } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import type { Question } from '#wire/dependency-record'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { download } from './download'
import { reviewLinkOf } from './explain-link'

export function AllowRule({ question }: { readonly question: Question }): ReactNode {
  const { data } = useQuery({
    queryKey: ['allow-rule', question],
    queryFn: () => bodyOf(api.GET('/api/v1/dependency/rule', { params: { query: question } })),
  })
  const [copied, setCopied] = useState<string>()
  const server = useServer().data
  if (data?.isDenied !== true) return null
  const { yaml, note } = data
  const rule = (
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
  if (!server?.hasFlows || server.review === undefined) return rule
  return (
    <div className="stack tight allow-rule">
      <div>
        <Link className="button primary" href={reviewLinkOf(question)}>
          Decide in Review
        </Link>
      </div>
      <details>
        <summary>Or add a rule by hand</summary>
        {rule}
      </details>
    </div>
  )
}
