s/= send(req, c\.transport(), deadline)/= send(meridianWithCaller(req, c), c.transport(), deadline)/
