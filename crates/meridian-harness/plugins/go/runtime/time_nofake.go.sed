s/return nanotime1()$/& + meridianSkipped.Load()/
