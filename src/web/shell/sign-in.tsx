/** Asks for the bearer token of a broker that requires one. */
import type { ReactNode } from 'react'
import { hasToken, setToken } from '../api/client'
import { Notice } from '../parts/states'

export function SignIn(): ReactNode {
  return (
    <main className="state">
      <form className="box sign-in stack" action={(form) => setToken(String(form.get('token')).trim())}>
        <h1 className="brand">Sign in to Portolan</h1>
        {hasToken() && (
          <Notice tone="bad">The server rejected this token. Check that it is complete and has not expired.</Notice>
        )}
        <label className="field">
          Token
          <input name="token" type="password" required pattern="\s*[\x21-\x7e]+\s*" autoComplete="off" />
        </label>
        <p className="muted">Use a token with read access. It stays in this browser tab until you close it.</p>
        <p className="muted">
          For <code>portolan ui</code> and <code>portolan policy review --web</code>, open the whole URL that the
          running command has printed.
        </p>
        <button type="submit" className="button primary">
          Sign in
        </button>
      </form>
    </main>
  )
}
