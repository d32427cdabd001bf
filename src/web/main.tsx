/** Starts the web UI. */
import { QueryClientProvider } from '@tanstack/react-query'
import { createRoot } from 'react-dom/client'
import { Router } from 'wouter'
import { basePath, queryClient } from './api/client'
import { App } from './shell/app'

createRoot(document.getElementById('root') ?? document.body).render(
  <QueryClientProvider client={queryClient}>
    <Router base={basePath}>
      <App />
    </Router>
  </QueryClientProvider>,
)
