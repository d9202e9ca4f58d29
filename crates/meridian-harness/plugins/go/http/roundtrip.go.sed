s/return t\.roundTrip(req)/return meridianRoundTrip(t, req)/
