s/return b\.client\.Do(req)/return b.client.Do(meridianWithReadTimeout(req, b))/
