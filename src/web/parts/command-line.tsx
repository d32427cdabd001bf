/** A command to run in a terminal, with a button that copies it. */
import { Check, Copy } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { IconButton } from './controls'

export function CommandLine({ command }: { readonly command: string }): ReactNode {
  const [copied, setCopied] = useState<string>()
  return (
    <div className="command-line">
      <code>
        {[...command.matchAll(/\S+\s*/g)].map((word) => (
          <span key={word.index}>{word[0]}</span>
        ))}
      </code>
      {navigator.clipboard && (
        <IconButton
          label={`Copy ${command}`}
          icon={copied === command ? Check : Copy}
          onClick={() => void navigator.clipboard.writeText(command).then(() => setCopied(command))}
        />
      )}
    </div>
  )
}
