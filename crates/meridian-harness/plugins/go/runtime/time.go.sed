s/return time_now()$/return meridianNow()/
