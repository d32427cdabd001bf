/** The button that signs out. It asks first if that deletes the user's work. */
import { LogOut } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { hasStoredWork, signOut } from '../api/client'
import { IconButton } from '../parts/controls'
import { Dialog } from '../parts/dialog'

export function SignOut(): ReactNode {
  const [isAsking, setAsking] = useState(false)
  return (
    <>
      <IconButton label="Sign out" icon={LogOut} onClick={() => (hasStoredWork() ? setAsking(true) : signOut())} />
      {isAsking && (
        <Dialog title="Sign out?" onClose={() => setAsking(false)}>
          <p>This deletes the drafts, the decisions and the loaded files that this tab keeps.</p>
          <div className="row">
            <span className="spacer" />
            <button type="button" className="button primary" onClick={signOut}>
              Delete them and sign out
            </button>
          </div>
        </Dialog>
      )}
    </>
  )
}
