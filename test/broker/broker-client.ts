/** HTTP requests to a test broker. This module loads none of the broker's code, which takes seconds. */

export function clientOf({ url }: { readonly url: string }) {
  const get = (path: string, headers: Record<string, string> = {}): Promise<Response> =>
    fetch(`${url}${path}`, { headers })
  const post = (path: string, body: unknown, headers: Record<string, string> = {}): Promise<Response> =>
    fetch(`${url}${path}`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...headers },
      body: typeof body === 'string' ? body : JSON.stringify(body),
    })
  const bodyOf = async <Body>(response: Response): Promise<Body> => {
    const text = await response.text()
    if (response.status !== 200) throw new RangeError(`${response.status} ${text}`)
    return JSON.parse(text) as Body
  }
  return {
    url,
    get,
    post,
    read: async <Body>(path: string, headers?: Record<string, string>) => bodyOf<Body>(await get(path, headers)),
    send: async <Body>(path: string, body: unknown, headers?: Record<string, string>) =>
      bodyOf<Body>(await post(path, body, headers)),
  }
}
