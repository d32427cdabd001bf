/** Copies a link that shows the same picture later: the same mode, and a time range that no longer moves. */
import { useMutation } from '@tanstack/react-query'
import { Check, Link2 } from 'lucide-react'
import type { ReactNode } from 'react'
import { fixedRange } from '../parts/time-range'
import { useUrl } from '../shell/use-url'

export function CopyLink({ mode, hasRange }: { readonly mode: string; readonly hasRange: boolean }): ReactNode {
  const { range, update, params } = useUrl()
  const copy = useMutation({
    mutationFn: async (_view: string) => {
      const url = new URL(location.href)
      const fixed = { mode, ...(hasRange && fixedRange(range)) }
      for (const [name, value] of Object.entries(fixed)) url.searchParams.set(name, value)
      try {
        await navigator.clipboard.writeText(url.href)
      } catch (error) {
        // Browsers offer no clipboard over plain HTTP, so the address bar gets the link.
        update(fixed)
        throw error
      }
    },
  })
  const isCopied = copy.isSuccess && copy.variables === params.toString()
  return (
    <button
      type="button"
      className="icon-button"
      title={hasRange ? 'Copy a link to this picture, with a fixed time range' : 'Copy a link to this picture'}
      onClick={() => copy.mutate(params.toString())}
    >
      {isCopied ? <Check /> : <Link2 />} {isCopied ? 'Copied' : copy.isError ? 'Copy the address bar' : 'Copy link'}
    </button>
  )
}
