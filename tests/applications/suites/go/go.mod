module meridian.invalid/orders

go 1.22
