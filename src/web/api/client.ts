/** The HTTP client, typed from the broker's OpenAPI document, and the token it sends. */
import { QueryCache, QueryClient } from '@tanstack/react-query'
import createClient from 'openapi-fetch'
import type { paths } from 'portolan-openapi'
import type { Problem } from '#wire/problem'

/** Every view is one segment below the UI's root, so this also works behind a proxy that adds a prefix. */
export const basePath = location.pathname.replace(/\/[^/]*$/, '')

export class ApiError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

export const isUnauthorized = (error: unknown): boolean => error instanceof ApiError && error.status === 401

const tokenKey = `portolan-token:${basePath}`

export const hasToken = (): boolean => sessionStorage.getItem(tokenKey) !== null

/** Stores the token, and discards all data that was cached with the previous one. */
export function setToken(token: string): void {
  sessionStorage.setItem(tokenKey, token)
  void queryClient.resetQueries()
}

const storedKeys = (): readonly string[] => Object.keys(sessionStorage).filter((key) => key.startsWith('portolan-'))

/** Whether this tab keeps drafts, decisions or loaded files. */
export const hasStoredWork = (): boolean => storedKeys().some((key) => !key.startsWith('portolan-token:'))

/** Forgets the token and all that its user has entered. The reload also clears what is only in memory. */
export function signOut(): void {
  for (const key of storedKeys()) sessionStorage.removeItem(key)
  location.reload()
}

/** `policy review --web` and `ui` print a URL with the token in its fragment, which must not stay in the browser's history. */
export function takeTokenFromUrl(): void {
  const token = location.hash.startsWith('#token=') ? new URLSearchParams(location.hash.slice(1)).get('token') : null
  if (!token) return
  history.replaceState(null, '', location.pathname + location.search)
  setToken(token)
}

export const api = createClient<paths>({ baseUrl: `${location.origin}${basePath}` })

api.use({
  onRequest: ({ request }) => {
    const token = sessionStorage.getItem(tokenKey)
    if (token !== null) request.headers.set('Authorization', `Bearer ${token}`)
  },
  onError: () => new ApiError(0, 'Cannot reach the Portolan server. Check that it is running.'),
})

type Result<Body> = { readonly data?: Body; readonly error?: unknown; readonly response: Response }

/** Returns the response body, or throws the server's problem detail. */
export async function bodyOf<Body>(pending: Promise<Result<Body>>): Promise<NonNullable<Body>> {
  const { data, error, response } = await pending
  if (response.ok && data !== undefined && data !== null) return data
  const isProblem = typeof error === 'object' && error !== null && 'detail' in error
  throw new ApiError(
    response.status,
    isProblem ? wordProblem(error as Problem) : `The server returned HTTP ${response.status}.`,
  )
}

/** The API names an invalid field by its path in the request, such as `query.port`. The user knows only its last part. */
function wordProblem({ detail, errors: [invalid] = [] }: Problem): string {
  return invalid === undefined ? detail : `The value of “${invalid.field.split('.').at(-1)}” ${invalid.message}.`
}

/** Calls a route that only `policy review --web` has, and that the broker's OpenAPI document therefore lacks. */
export function postUntyped<Body>(path: string, body: object): Promise<NonNullable<Body>> {
  const post = api.POST as unknown as (path: string, init: { body: object }) => Promise<Result<Body>>
  return bodyOf(post(path, { body }))
}

/** List routes are documented as a JSON page or as NDJSON rows. The UI always requests the page. */
export async function pageOf<Body>(pending: Promise<Result<Body>>): Promise<Extract<Body, { items: unknown }>> {
  return (await bodyOf(pending)) as Extract<Body, { items: unknown }>
}

export const queryClient: QueryClient = new QueryClient({
  queryCache: new QueryCache({
    onError: (error, query) => {
      // An expired token leads back to the sign-in form.
      if (isUnauthorized(error) && query.queryKey[0] !== 'server')
        void queryClient.refetchQueries({ queryKey: ['server'] })
    },
  }),
  defaultOptions: {
    queries: { retry: false, refetchOnWindowFocus: false, gcTime: 60_000, networkMode: 'always' },
    mutations: { networkMode: 'always' },
  },
})
