/** The state of a namespace's review. The tab keeps the files, and sends them with each decision. */
import { keepPreviousData, useMutation, useQuery } from '@tanstack/react-query'
import { useMemo } from 'react'
import { decisionsFile } from '#policies/decisions/decisions'
import type { NamespaceReview, NamespaceReviewRequest } from '#wire/review-record'
import { ApiError, api, bodyOf, queryClient } from '../api/client'
import { useStoredText } from './use-stored-text'

export type Choices = Pick<NamespaceReviewRequest, 'allow' | 'deny' | 'remove'>

type Files = NamespaceReview['files']

/** `loaded` has the files before the first decision. */
type Session = Omit<NamespaceReviewRequest, keyof Choices> & { readonly loaded: Files }

export const emptySession: Session = { files: [], loaded: [] }

/** The earlier sessions of each namespace. They outlive the view, which a look at the flows closes. */
const histories = new Map<string, readonly (string | null)[]>()

export function useReview(namespace: string, since: string | undefined) {
  const [stored, store] = useStoredText(`portolan-review:${namespace}`)
  const session = useMemo((): Session => (stored === null ? emptySession : JSON.parse(stored)), [stored])
  const earlier = histories.get(namespace) ?? []
  const query = { namespace, ...(since && { since }) }
  const send = ({ loaded: _, ...body }: Session & Choices): Promise<NamespaceReview> =>
    bodyOf(api.POST('/api/v1/policy-review', { params: { query }, body }))
  const review = useQuery({
    queryKey: ['policy-review', query, stored],
    queryFn: () => send(session),
    placeholderData: keepPreviousData,
    staleTime: 5000,
  })
  // The session changes only if the server accepts the files and the decision.
  const change = useMutation({
    mutationFn: async (step: Promise<Session> | Session | Choices) => {
      const given = await step
      const [next, choices] = 'files' in given ? [given, {}] : [session, given]
      if (choices.allow?.some((id) => id === 'all' || id === 'usual')) {
        const shown = new Set(review.data?.items.map(({ id }) => id))
        const { data } = await review.refetch({ throwOnError: true })
        if (
          data?.items.some(
            ({ id, isRoutine, isUsual }) => (choices.allow?.includes('all') ? isRoutine : isUsual) && !shown.has(id),
          )
        )
          throw new ApiError(0, 'New connections were recorded. Read them, and then decide again.')
      }
      const result = await send({ ...next, ...choices })
      const text = JSON.stringify({ ...next, files: result.files })
      queryClient.setQueryData(['policy-review', query, text], result)
      histories.set(namespace, [...earlier, stored])
      store(text)
    },
  })
  const undo = (): void => {
    histories.set(namespace, earlier.slice(0, -1))
    change.reset()
    store(earlier.at(-1) ?? null)
  }
  return { session, review, change, undo: earlier.length > 0 ? undo : undefined }
}

/** Reads the files that `policy review` would read. A directory replaces the session's files, and single files join them. */
export async function withFiles(session: Session, picked: readonly File[]): Promise<Session> {
  const [directory] = (picked[0]?.webkitRelativePath ?? '').split('/')
  const files: Files = []
  for (const file of picked) {
    const path = file.webkitRelativePath.replace(/^[^/]*\//, '') || file.name
    const isRead = /\.(?:ya?ml|json)$/i.test(path) || ['Kustomization', decisionsFile].includes(file.name)
    if (!isRead || /(?:^|\/)\./.test(path)) continue
    const bytes = await file.arrayBuffer()
    try {
      files.push({ path, text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes) })
    } catch {
      throw new ApiError(0, `${path} is not UTF-8 text. Save it as UTF-8.`)
    }
  }
  if (files.length === 0) throw new ApiError(0, 'The selection has no YAML or JSON file. Unpack an archive first.')
  if (directory) return { ...session, directory, files, loaded: files }
  const joined = (own: Files): Files => [...new Map([...own, ...files].map((file) => [file.path, file])).values()]
  return { directory: 'policies', ...session, files: joined(session.files), loaded: joined(session.loaded) }
}
